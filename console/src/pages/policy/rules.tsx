// Lists the rules with their hits and last use. The appliance searches, sorts and pages them.
import { nowMs, withQuery } from "../../lib/api";
import { exact, plural } from "../../lib/format";
import { useGet } from "../../lib/resource";
import { setParameters, useUrl } from "../../lib/router";
import { type Envelope, PartialNotice } from "../../ui/coverage";
import { Segments } from "../../ui/form";
import { Badge, Time } from "../../ui/layout";
import { Search } from "../../ui/search";
import { Empty, Loaded, Notice, Warnings } from "../../ui/states";
import { Table } from "../../ui/table";

const PAGE_RULES = 50;
const SHOWN_VALUES_MAX = 6;
const VIEWS = { "": "In order", hits: "Most hits", last_used: "Last used", unused: "Unused" };

export interface RuleUse {
	group: string;
	rule: string;
	action: string;
	hits: number;
	last_used: number | null;
	counted_since: number | null;
}
interface Rule extends RuleUse {
	mode: string;
	match: Record<string, unknown>;
	line: number | null;
	expires?: string | null;
}

/** Lists nested keys by their path, such as tls.http.request.methods, and omits those without a value. */
function flattened(value: unknown, path: string): [string, unknown][] {
	if (value === null || (Array.isArray(value) && !value.length)) return [];
	if (typeof value !== "object" || Array.isArray(value)) return [[path, value]];
	return Object.entries(value).flatMap(([key, inner]) => flattened(inner, path ? `${path}.${key}` : key));
}

function valueText(value: unknown) {
	const values = [value].flat().map((each) => (String(each).includes("-----BEGIN") ? "(certificate)" : each));
	const hidden = values.length - SHOWN_VALUES_MAX;
	return values.slice(0, SHOWN_VALUES_MAX).join(", ") + (hidden > 0 ? ` and ${exact(hidden)} more` : "");
}

const Expiry = ({ at }: { at: string }) => (
	<p class="muted small">
		{Date.parse(at) > nowMs() ? "expires" : "expired"} <Time at={at} />
	</p>
);

const COLUMNS: Record<string, (rule: Rule) => preact.ComponentChildren> = {
	Rule: ({ group, rule, line }) => (
		<a href={withQuery("/policy/editor", { group, rule, line })}>
			<strong>{rule}</strong>
		</a>
	),
	Group: (rule) => rule.group,
	Action: ({ action, mode, expires }) => (
		<>
			<Badge tone={action === "allow" ? "good" : "bad"}>{action}</Badge>{" "}
			{mode === "audit" && <Badge tone="warn">audit</Badge>}
			{expires && <Expiry at={expires} />}
		</>
	),
	Match: ({ match }) =>
		Object.keys(match).length ? (
			<div class="row legend">
				{flattened(match, "").map(([key, value]) => (
					<span key={key}>
						<span class="muted">{key}</span> {valueText(value)}
					</span>
				))}
			</div>
		) : (
			"everything"
		),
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

export function Rules() {
	const { search, searchParams } = useUrl();
	const { q, group, rule, revision, offset, view = "" } = Object.fromEntries(searchParams);
	const query = {
		search: q?.trim(),
		group,
		rule,
		offset,
		limit: PAGE_RULES,
		...(view === "unused" ? { unused: "true" } : { sort: view }),
	};
	const rules = useGet<Envelope<Rule> & { revision: number; total: number; notes?: string[] }>(
		withQuery("policy/rules", query),
		5000,
	);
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
					{rules.data && Number(revision) < rules.data.revision && (
						<>
							The policy has changed since <a href={withQuery("/policy/history", { revision })}>revision {revision}</a>,
							which made the decision.
						</>
					)}
				</Notice>
			)}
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
