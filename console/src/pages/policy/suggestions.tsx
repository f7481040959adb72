// Shows the rules that the appliance suggests from observed traffic, and the rules that nothing has used.
import { useMemo, useState } from "preact/hooks";
import { get, nowMs, withQuery } from "../../lib/api";
import type { PolicyProposal, SuggestedRule } from "../../lib/api_types";
import { exact, plural } from "../../lib/format";
import { useLoad } from "../../lib/resource";
import { setParameters, useUrl } from "../../lib/router";
import { mayWritePolicy } from "../../lib/session";
import { PartialNotice } from "../../ui/coverage";
import { Dialog } from "../../ui/dialog";
import { Segments } from "../../ui/form";
import { Card, Time } from "../../ui/layout";
import { Empty, Loaded, Warnings } from "../../ui/states";
import { CutNote, Table } from "../../ui/table";
import { ProposalReview } from "./apply";
import { inConsoleWords } from "./messages";
import { RuleLink } from "./rule_link";
import { useCurrentRevision } from "./status";

const DAY_S = 86400;
/** The names of a subset must fit into a URL. */
const SUBSET_RULES_MAX = 100;
const nameOf = (rule: SuggestedRule) => `${rule.group}/${rule.id}`;

interface Listing {
	answer: PolicyProposal;
	path: string;
	onApplied(): void;
}

/** A subset, or a newer policy, needs a new proposal. Traffic since the list was loaded can make its rules wider. */
function Review({ answer, path, selected, onApplied }: Listing & { selected: SuggestedRule[] }) {
	const revision = useCurrentRevision();
	const isListed = selected.length === answer.rules.length && revision <= answer.revision;
	const only = selected.slice(0, SUBSET_RULES_MAX).map((rule) => `&only=${encodeURIComponent(nameOf(rule))}`);
	const proposal = useLoad(path, async (signal) =>
		isListed ? answer : get<PolicyProposal>(path + only.join(""), signal),
	);
	const listed = new Set(selected.map((rule) => rule.yaml));
	return (
		<Loaded resource={proposal}>
			{(data) => (
				<>
					<Warnings
						texts={[
							data.rules.length < selected.length
								? `This review has only ${data.rules.length} of the selected rules.`
								: null,
							...data.rules.map((rule) =>
								listed.has(rule.yaml) ? null : `${nameOf(rule)} has changed since the list was loaded.`,
							),
						]}
					/>
					<ProposalReview
						proposal={data}
						message={`Add ${plural(data.rules.length, "suggested rule")}`}
						onApplied={onApplied}
					/>
				</>
			)}
		</Loaded>
	);
}

function SuggestedRules(listing: Listing) {
	const { rules, notes } = listing.answer;
	const [isReviewing, setReviewing] = useState(false);
	const [omitted, setOmitted] = useState<SuggestedRule[]>([]);
	const selected = rules.filter((rule) => !omitted.includes(rule));
	const toggle = (rule: SuggestedRule) =>
		setOmitted(omitted.includes(rule) ? omitted.filter((each) => each !== rule) : [...omitted, rule]);
	const review = (
		<button type="button" class="primary" disabled={!selected.length} onClick={() => setReviewing(true)}>
			Review {plural(selected.length, "rule")}
		</button>
	);
	return (
		<Card
			title="Suggested rules"
			note="These rules allow the observed traffic. Check that you want all of it."
			actions={mayWritePolicy() && rules.length > 0 && review}
		>
			<Table
				label="Suggested rules"
				rows={rules}
				rowKey={nameOf}
				columns={{
					Rule: (rule) =>
						mayWritePolicy() ? (
							<label class="checkbox">
								<input type="checkbox" checked={!omitted.includes(rule)} onChange={() => toggle(rule)} />
								<code>{rule.yaml}</code>
							</label>
						) : (
							<code>{rule.yaml}</code>
						),
					Group: (rule) => rule.group,
					Clients: (rule) => rule.clients.join(", "),
					Count: (rule) => exact(rule.count),
					"Last seen": (rule) => <Time at={rule.last_seen} />,
				}}
				empty={
					<Empty icon="good" title="Nothing to suggest">
						Set <code>mode: audit</code> on a group and let its clients work. Their traffic appears here as rules.
					</Empty>
				}
			/>
			{notes.map((note) => (
				<p key={note} class="muted small">
					{inConsoleWords(note)}
				</p>
			))}
			{isReviewing && (
				<Dialog title="Review suggested rules" isPanel onClose={() => setReviewing(false)}>
					<Review {...listing} selected={selected} />
				</Dialog>
			)}
		</Card>
	);
}

const UnusedRules = ({ unused = [], unused_total = 0 }: PolicyProposal) => (
	<Card
		title="Unused rules"
		note={unused_total > 0 && `${plural(unused_total, "rule")} matched nothing in this period.`}
	>
		<Table
			label="Unused rules"
			rows={unused}
			rowKey={(rule) => unused.indexOf(rule)}
			columns={{
				Rule: (rule) => <RuleLink {...rule} />,
				Action: (rule) => rule.action,
				"Last used": (rule) => <Time at={rule.last_used} />,
				"Counting began": (rule) => <Time at={rule.counted_since} absent="unknown" />,
			}}
			empty={<Empty icon="good" title="No rule is known to be unused" />}
		/>
		<CutNote shown={unused.length} total={unused_total} />
	</Card>
);

const SkippedTraffic = ({ skipped, skipped_total }: PolicyProposal) => (
	<Card title="Traffic without a suggestion">
		<Table
			label="Traffic without a suggestion"
			rows={skipped}
			rowKey={(row) => skipped.indexOf(row)}
			columns={{
				Destination: (row) => row.destination,
				Group: (row) => row.group,
				Count: (row) => exact(row.count),
				Reason: (row) => inConsoleWords(row.reason),
			}}
		/>
		<CutNote shown={skipped.length} total={skipped_total} />
	</Card>
);

export function Suggestions() {
	const { days = "7", denied = "", wildcards = "", presets = "", group } = Object.fromEntries(useUrl().searchParams);
	const since = useMemo(() => Math.floor(nowMs() / 1000 - Number(days) * DAY_S), [days]);
	const path = withQuery("policy/suggestions", { since, denied, wildcards, presets, group });
	const [appliedCount, setAppliedCount] = useState(0);
	const suggestions = useLoad(`${path} ${appliedCount}`, (signal) => get<PolicyProposal>(path, signal));
	return (
		<>
			<div class="row">
				<Segments
					label="Period"
					options={{ 1: "24 hours", 7: "7 days", 30: "30 days" }}
					value={days}
					onChange={(days) => setParameters({ days })}
				/>
				<Segments
					label="Learn from"
					options={{ "": "Audited traffic", true: "Also denied traffic" }}
					value={denied}
					onChange={(denied) => setParameters({ denied })}
				/>
				<Segments
					label="Hostnames"
					options={{ "": "Exact names", true: "Wildcards" }}
					value={wildcards}
					onChange={(wildcards) => setParameters({ wildcards })}
				/>
				<Segments
					label="Package registries"
					options={{ "": "Observed hosts", true: "Presets" }}
					value={presets}
					onChange={(presets) => setParameters({ presets })}
				/>
			</div>
			<Loaded resource={suggestions}>
				{(answer) => (
					<>
						<PartialNotice answer={answer} />
						<SuggestedRules answer={answer} path={path} onApplied={() => setAppliedCount(appliedCount + 1)} />
						<UnusedRules {...answer} />
						{answer.skipped.length > 0 && <SkippedTraffic {...answer} />}
					</>
				)}
			</Loaded>
		</>
	);
}
