// Lists, adds and deletes the silences that hide threat findings.
import { write } from "../../lib/api";
import type { ThreatFinding, ThreatSilence, ThreatSilences } from "../../lib/api_types";
import { useGet } from "../../lib/resource";
import { mayWritePolicy } from "../../lib/session";
import { Dialog, FormButton } from "../../ui/dialog";
import { Field, Form, type Values } from "../../ui/form";
import { Time } from "../../ui/layout";
import { Empty, Loaded, toast } from "../../ui/states";
import { Table } from "../../ui/table";
import { UserName } from "../../ui/user_name";

const PATH = "threats/silences";
const KINDS = { ip: "address", hostname: "hostname" };

type Indicator = Pick<ThreatFinding, "indicator" | "indicator_type">;

export function SilenceDialog({ indicator, indicator_type, onClose }: Indicator & { onClose(): void }) {
	const silence = async ({ reason }: Values) => {
		await write("POST", PATH, { kind: "exact", indicator_type, value: indicator, reason });
		toast(`${indicator} is silenced.`);
		onClose();
	};
	const cancel = (
		<button type="button" onClick={onClose}>
			Cancel
		</button>
	);
	return (
		<Dialog title={`Silence ${indicator}`} onClose={onClose}>
			<Form submit="Silence" onSubmit={silence} actions={cancel}>
				<p>This hides the findings for this indicator in all groups, and records no new ones. No verdict changes.</p>
				<Field label="Reason" name="reason" />
			</Form>
		</Dialog>
	);
}

const deleteButton = ({ id, value }: ThreatSilence) => (
	<FormButton
		label="Delete"
		title={`Delete the silence of ${value}`}
		submit="Delete"
		onSubmit={() => write("DELETE", `${PATH}/${encodeURIComponent(id)}`)}
	>
		<p>Its earlier findings appear again, and new ones are recorded.</p>
	</FormButton>
);

export const Silences = () => (
	<div class="card">
		<Loaded resource={useGet<ThreatSilences>(PATH, 5000)}>
			{({ items }) => (
				<Table
					label="Silences"
					rows={items.toReversed()}
					rowKey={(silence) => silence.id}
					actions={mayWritePolicy() && deleteButton}
					columns={{
						Indicator: (silence) => <strong>{silence.value}</strong>,
						Kind: ({ indicator_type }) => (indicator_type ? KINDS[indicator_type] : "regular expression"),
						Reason: (silence) => silence.reason,
						Author: (silence) => <UserName subject={silence.created_by} />,
						Created: (silence) => <Time at={silence.created_at} />,
					}}
					empty={
						<Empty icon="threat" title="Nothing is silenced">
							Silence a <a href="/threats">finding</a> if its indicator is harmless.
						</Empty>
					}
				/>
			)}
		</Loaded>
	</div>
);
