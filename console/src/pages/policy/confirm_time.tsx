// Chooses the time in which a change must be confirmed. A change that already awaits confirmation shares that time.
import { useStore } from "../../lib/store";
import { Select } from "../../ui/form";
import { Notice } from "../../ui/states";
import { ChangesAfter, secondsLeft, TimeLeft, unconfirmed } from "./status";

const TIMES_S = { 60: "Within 1 minute", 300: "Within 5 minutes", 1800: "Within 30 minutes" };
const KEEP = "keep";

/** Returns the parameter `confirm` for a value of the field. */
export const confirmSeconds = (value = "") =>
	value === KEEP && unconfirmed.value ? String(Math.max(1, secondsLeft(unconfirmed.value))) : value;

export function PendingNotice() {
	const pending = useStore(unconfirmed);
	return pending ? (
		<Notice tone="warn">
			Revision {pending.revision} awaits confirmation, and is rolled back in <TimeLeft {...pending} />. Your change is
			confirmed or rolled back together with it. Another time replaces that deadline for all of these changes.
			<ChangesAfter revision={pending.previous_revision} title="Not confirmed:" />
		</Notice>
	) : null;
}

export function ConfirmTime() {
	const pending = useStore(unconfirmed);
	const options = pending
		? { ...TIMES_S, [KEEP]: `By the deadline of revision ${pending.revision}` }
		: { ...TIMES_S, "": "Needs no confirmation" };
	return (
		<Select
			key={String(!pending)}
			label="Roll back unless confirmed"
			name="confirm"
			options={options}
			initial={pending ? KEEP : "300"}
		/>
	);
}
