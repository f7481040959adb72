// Shows the policy table. The appliance searches, sorts and pages the rules of other views and of a large policy.
import { withQuery } from "../../lib/api";
import type { RulePage, RuleUsage } from "../../lib/api_types";
import { exact, plural } from "../../lib/format";
import { useGet } from "../../lib/resource";
import { setParameters, useUrl } from "../../lib/router";
import { PartialNotice } from "../../ui/coverage";
import { Segments } from "../../ui/form";
import { Time } from "../../ui/layout";
import { Search } from "../../ui/search";
import { Empty, Loaded, Notice, Warnings } from "../../ui/states";
import { Table } from "../../ui/table";
import { Action, Selectors } from "./cells";
import { useCurrentRevision } from "./status";
import { PolicyTable } from "./table/policy_table";

const PAGE_RULES = 50;
const VIEWS = { "": "In order", hits: "Most hits", last_used: "Last used", unused: "Unused" };

const COLUMNS: Record<string, (rule: RuleUsage) => preact.ComponentChildren> = {
	Rule: ({ group, rule, line }) => (
		<a href={withQuery("/policy/editor", { group, rule, line })}>
			<strong>{rule}</strong>
		</a>
	),
	Group: (rule) => rule.group,
	Action: (rule) => <Action {...rule} />,
	Match: ({ match }) => <Selectors of={match} />,
	Hits: (rule) => exact(rule.hits),
	"Last used": (rule) => <Time at={rule.last_used} />,
};

function Pager({ offset, total }: { offset: number; total: number }) {
	const end = Math.min(total, offset + PAGE_RULES);
	if (!offset && end === total) return null;
	return (
		<div class="row end">
			<span class="muted">
				{exact(offset + 1)} to {exact(end)} of {plural(total, "rule")}
			</span>
			<button
				type="button"
				disabled={!offset}
				onClick={() => setParameters({ offset: Math.max(0, offset - PAGE_RULES) })}
			>
				Previous
			</button>
			<button type="button" disabled={end === total} onClick={() => setParameters({ offset: end })}>
				Next
			</button>
		</div>
	);
}

function RuleList() {
	const { search, searchParams } = useUrl();
	const { q, group, rule, offset, view = "" } = Object.fromEntries(searchParams);
	const query = {
		search: q?.trim(),
		group,
		rule,
		offset,
		limit: PAGE_RULES,
		...(view === "unused" ? { unused: "true" } : { sort: view }),
	};
	const rules = useGet<RulePage>(withQuery("policy/rules", query), 5000);
	const empty = search ? (
		<Empty icon="search" title="No rule matches">
			<a href="/policy">Show all rules</a>
		</Empty>
	) : (
		<Empty icon="policy" title="The policy has no rules">
			Use the <a href="/policy/editor">editor</a>, or start from a <a href="/activity">denied connection</a>.
		</Empty>
	);
	return (
		<>
			<PartialNotice answer={rules.data} />
			<Warnings texts={rules.data?.notes} />
			<div class="card">
				<Loaded resource={rules}>
					{({ items, total }) => (
						<>
							<Table
								label="Rules"
								rows={items}
								rowKey={(each) => items.indexOf(each)}
								columns={COLUMNS}
								empty={empty}
							/>
							<Pager offset={Number(offset ?? 0)} total={total} />
						</>
					)}
				</Loaded>
			</div>
		</>
	);
}

export function Rules() {
	const { group, rule, revision, view = "" } = Object.fromEntries(useUrl().searchParams);
	const current = useCurrentRevision();
	return (
		<>
			<div class="row">
				<Search placeholder="Search by group, rule, hostname or address" />
				<Segments
					label="View"
					options={VIEWS}
					value={view}
					onChange={(view) => setParameters({ view, offset: null })}
				/>
			</div>
			{group && (
				<Notice tone="info" actions={<a href="/policy">Show all rules</a>}>
					Showing only{" "}
					<strong>
						{group}
						{rule && `/${rule}`}
					</strong>
					.{" "}
					{Number(revision) < current && (
						<>
							The policy has changed since <a href={withQuery("/policy/history", { revision })}>revision {revision}</a>,
							which made the decision.
						</>
					)}
				</Notice>
			)}
			{view ? <RuleList /> : <PolicyTable whenTooLarge={<RuleList />} />}
		</>
	);
}
