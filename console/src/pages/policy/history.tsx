// Lists the revisions of the policy, shows what each one changed, and rolls back to one.
import { useState } from "preact/hooks";
import { post } from "../../lib/api";
import type { PolicyDifference } from "../../lib/api_types";
import { useLoad } from "../../lib/resource";
import { setParameters, useParameter } from "../../lib/router";
import { mayWritePolicy } from "../../lib/session";
import { useStore } from "../../lib/store";
import { Dialog } from "../../ui/dialog";
import { Form } from "../../ui/form";
import { Badge, Time } from "../../ui/layout";
import { Empty, Loaded } from "../../ui/states";
import { Table } from "../../ui/table";
import { UserName } from "../../ui/user_name";
import { AccessChanges } from "./access";
import { loadSource } from "./draft";
import { Effect, TextDiff } from "./review";
import { ChangesAfter, Countdown, rollBack, SourceNotice, unconfirmed, useRevisions } from "./status";

const KEPT_REVISIONS = 50;

function Changes({ revision, previous }: { revision: number; previous?: number }) {
	const texts = useLoad(`${previous}-${revision}`, (signal) =>
		Promise.all([previous ? loadSource(signal, previous) : null, loadSource(signal, revision)]),
	);
	const difference = useLoad(previous ? `${previous}-${revision}` : null, (signal) =>
		post<PolicyDifference>("policy/diff", { from: previous, to: revision }, signal),
	);
	return (
		<Dialog title={`Changes in revision ${revision}`} isPanel onClose={() => setParameters({ revision: null })}>
			{previous && <Loaded resource={difference}>{(changes) => <AccessChanges {...changes} />}</Loaded>}
			<Loaded resource={texts}>{([from, to]) => <TextDiff from={from?.text ?? ""} to={to.text} />}</Loaded>
			{texts.data && (
				<a href={`/api/v1/policy/history/${revision}?format=source`} download={`policy-${revision}.yaml`}>
					Download this revision
				</a>
			)}
		</Dialog>
	);
}

function RollbackReview({ revision, onDone }: { revision: number; onDone(): void }) {
	const review = useLoad(String(revision), async (signal) => {
		const [current, target] = await Promise.all([loadSource(signal), loadSource(signal, revision)]);
		return { current, target };
	});
	return (
		<Loaded resource={review}>
			{({ current, target }) => (
				<Form submit="Roll back" onSubmit={() => rollBack(revision, current.revision).then(onDone)}>
					<SourceNotice />
					<ChangesAfter revision={revision} title="This removes" />
					<Effect text={target.text} />
					<TextDiff from={current.text} to={target.text} />
				</Form>
			)}
		</Loaded>
	);
}

/** During a confirmation, the appliance returns only to the last confirmed revision. */
function Rollback({ revision, onClose }: { revision: number; onClose(): void }) {
	const pending = useStore(unconfirmed);
	return (
		<Dialog title={`Roll back to revision ${revision}`} isPanel onClose={onClose}>
			{pending && pending.previous_revision !== revision ? (
				<>
					<p>Confirm the pending change, or roll it back, before you roll back to revision {revision}.</p>
					<Countdown {...pending} />
				</>
			) : (
				<RollbackReview revision={revision} onDone={onClose} />
			)}
		</Dialog>
	);
}

export function History() {
	const revisions = useRevisions();
	const shown = Number(useParameter("revision"));
	const [target, setTarget] = useState(0);
	return (
		<div class="card">
			<Loaded resource={revisions}>
				{(rows) => (
					<Table
						label="Revisions"
						rows={rows}
						rowKey={(row) => row.revision}
						columns={{
							Revision: (row) => (
								<>
									<a href={`/policy/history?revision=${row.revision}`}>
										<strong>Revision {row.revision}</strong>
									</a>{" "}
									{row === rows[0] && <Badge tone="good">current</Badge>}
								</>
							),
							Message: (row) => row.message || null,
							Author: (row) => <UserName subject={row.author} />,
							Source: (row) => row.source,
							Written: (row) => <Time at={row.time} />,
						}}
						actions={
							mayWritePolicy() &&
							((row) =>
								row !== rows[0] && (
									<button type="button" onClick={() => setTarget(row.revision)}>
										Roll back
									</button>
								))
						}
						empty={
							<Empty icon="policy" title="No revisions yet">
								Each change of the policy appears here.
							</Empty>
						}
					/>
				)}
			</Loaded>
			{(revisions.data?.length ?? 0) >= KEPT_REVISIONS && (
				<p class="muted small">The appliance keeps only the last {KEPT_REVISIONS} revisions.</p>
			)}
			{shown > 0 && revisions.data && (
				<Changes revision={shown} previous={revisions.data.find((row) => row.revision < shown)?.revision} />
			)}
			{target > 0 && <Rollback revision={target} onClose={() => setTarget(0)} />}
		</div>
	);
}
