// Follows the policy revision for all pages, and shows the countdown of a change that awaits confirmation.
import { useEffect, useRef } from "preact/hooks";
import { get, nowMs, write } from "../../lib/api";
import type { PolicyRevision, PolicySource, PolicyStatus, UnconfirmedRevision } from "../../lib/api_types";
import { useGet, useLoad, useSecondTick } from "../../lib/resource";
import { mayWritePolicy, user } from "../../lib/session";
import { Store, useStore } from "../../lib/store";
import { ActionButton } from "../../ui/form";
import { Notice, toast } from "../../ui/states";
import { UserName } from "../../ui/user_name";

const currentRevision = new Store(0);
const enforcedRevision = new Store(0);
const policySource = new Store<PolicySource | undefined>(undefined);
export const unconfirmed = new Store<UnconfirmedRevision | null>(null);
export const useCurrentRevision = () => useStore(currentRevision);
export const useEnforcedRevision = () => useStore(enforcedRevision);
export const useRevisions = () =>
	useLoad(String(useCurrentRevision()), (signal) => get<PolicyRevision[]>("policy/history", signal));

/** A rollback and a confirmation take no If-Match header, so this checks that the user has seen the latest revision. */
async function requireRevision(seen: number) {
	const { revision } = await get<PolicyStatus>("policy/status");
	if (revision > seen) throw new Error(`Revision ${revision} was written in the meantime. Review it first.`);
}

export async function rollBack(revision: number, current: number) {
	await requireRevision(current);
	await write("POST", "policy/rollback", { revision });
	toast(`Revision ${revision} is restored.`);
}

/** Several administrators can have changes under one confirmation. */
export function ChangesAfter({ revision, title }: { revision: number; title: string }) {
	const later = useRevisions().data?.filter((each) => each.revision > revision) ?? [];
	return (
		<p class="small">
			{title}{" "}
			{later.toReversed().map(({ revision, author, message }, index) => (
				<span key={revision}>
					{index > 0 && "; "}revision {revision} by <UserName subject={author} />
					{message && ` (${message})`}
				</span>
			))}
		</p>
	);
}

/** Warns that the document at policy.url will replace an edit. */
export function SourceNotice() {
	const source = useStore(policySource);
	if (!source) return null;
	return (
		<Notice tone="warn">
			The policy follows <code>{source.url}</code>. The next version of that document overwrites{" "}
			{source.edited ? "the current revision and any other edit" : "any edit"} made here.
			{source.error && ` The document was not applied: ${source.error}`}
		</Notice>
	);
}

export const secondsLeft = ({ deadline }: UnconfirmedRevision) =>
	Math.max(0, Math.floor((Date.parse(deadline) - nowMs()) / 1000));

export function TimeLeft(pending: UnconfirmedRevision) {
	useSecondTick();
	const leftS = secondsLeft(pending);
	return (
		<strong class="number" role="timer" aria-live="off">
			{Math.floor(leftS / 60)}:{String(leftS % 60).padStart(2, "0")}
		</strong>
	);
}

export function Countdown(pending: UnconfirmedRevision) {
	const { revision, previous_revision } = pending;
	const confirm = async () => {
		await requireRevision(revision);
		const { unreached }: PolicyStatus = await (await write("POST", "policy/confirm")).json();
		if (unreached) toast(`Revision ${revision} is confirmed, but not on: ${unreached.join(", ")}.`, "warn");
		else toast(`Revision ${revision} is confirmed.`);
	};
	const actions = (
		<>
			{previous_revision > 0 && (
				<ActionButton action={() => rollBack(previous_revision, revision)}>Roll back now</ActionButton>
			)}
			<ActionButton action={confirm} isPrimary>
				Confirm
			</ActionButton>
		</>
	);
	return (
		<Notice tone="warn" actions={mayWritePolicy() && actions}>
			<strong>Revision {revision} awaits confirmation.</strong> The previous policy returns in <TimeLeft {...pending} />
			.
			<ChangesAfter revision={previous_revision} title="A rollback removes" />
		</Notice>
	);
}

/** Reports an automatic rollback, because the banner would otherwise just disappear. */
function useRollbackReport(status?: PolicyStatus) {
	const awaited = useRef(0);
	useEffect(() => {
		if (!status || status.confirm?.revision === awaited.current) return;
		const revision = awaited.current;
		awaited.current = status.confirm?.revision ?? 0;
		if (!revision || status.revision === revision) return;
		get<PolicyRevision[]>("policy/history").then((history) => {
			const next = history.findLast((each) => each.revision > revision);
			if (next?.source === "confirm-timeout")
				toast(
					`Revision ${revision} was not confirmed, so it was rolled back. It remains in the policy history.`,
					"warn",
				);
			else if (next?.source === "rollback" && next.author !== user.value?.sub)
				toast(`Another administrator rolled back the unconfirmed changes up to revision ${revision}.`, "warn");
		});
	}, [status]);
}

export function PolicyBanner() {
	const { data } = useGet<PolicyStatus>("policy/status", 3000);
	useRollbackReport(data);
	useEffect(() => {
		currentRevision.set(data?.revision ?? 0);
		enforcedRevision.set(data?.enforced_revision ?? 0);
		policySource.set(data?.source);
		unconfirmed.set(data?.confirm ?? null);
	}, [data]);
	if (!data) return null;
	return (
		<>
			{data.confirm && (
				<div class="pinned">
					<Countdown {...data.confirm} />
				</div>
			)}
			{data.enforced_revision < data.revision && (
				<Notice tone="warn">
					This node does not enforce revision {data.revision} yet. {data.last_error}
				</Notice>
			)}
		</>
	);
}
