// Lists the threat findings of the cluster, the most severe first.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { withQuery } from "../../lib/api";
import type { ThreatFinding, ThreatFindings } from "../../lib/api_types";
import { compact, exact, sampleOf } from "../../lib/format";
import { useLoad } from "../../lib/resource";
import { setParameters, useParameter } from "../../lib/router";
import { mayWritePolicy } from "../../lib/session";
import { getFindings, PartialNotice } from "../../ui/coverage";
import { Segments } from "../../ui/form";
import { Time } from "../../ui/layout";
import { Search } from "../../ui/search";
import { Empty, Loaded, Notice } from "../../ui/states";
import { Table } from "../../ui/table";
import { asciiName } from "../activity/filter";
import { useLabels } from "../activity/labels";
import { pageOf } from "../feeds/feed";
import { rankOf, SEVERITIES, Severity } from "./severity";
import { SilenceDialog } from "./silences";

const LOADED_MAX = 2000;
const LAYERS = { dns: "DNS query", tls: "TLS name", l4: "Address" };

type Finding = ThreatFinding & { labels: string[] };

/** A finding of an earlier release does not say whether its traffic passed. */
function earlierOutcome({ audited, reached }: ThreatFinding) {
	if (audited) return `${reached ? "reached" : "resolved"} earlier, in audit mode`;
	return audited === undefined ? "earlier traffic" : "earlier denial";
}

const keyOf = (finding: ThreatFinding) =>
	JSON.stringify([finding.indicator, finding.observation_layer, finding.match_source, finding.source_group]);

const COLUMNS: Record<string, (finding: Finding) => ComponentChildren> = {
	Severity: (finding) => <Severity name={finding.severity} />,
	Indicator: (finding) => <strong>{finding.indicator}</strong>,
	Layer: (finding) => (
		<>
			<span class="nowrap">{LAYERS[finding.observation_layer]}</span>
			{finding.match_source === "backfill" && <p class="muted small">{earlierOutcome(finding)}</p>}
		</>
	),
	Group: (finding) => finding.source_group || null,
	Clients: ({ sample_src_ips = [], sample_workloads = [], labels }) => (
		<>
			{sampleOf(sample_src_ips) || "–"}
			<p class="muted small">{[...labels, ...sample_workloads].join(", ")}</p>
		</>
	),
	Feeds: ({ feed_hits, indicator }) =>
		feed_hits.map(({ feed, entry }) => (
			<p key={`${feed} ${entry}`}>
				<a href={pageOf(feed)}>{feed}</a> <span class="muted small">{entry !== indicator && entry}</span>
			</p>
		)),
	Count: (finding) => <span class="nowrap">{compact(finding.count)}</span>,
	"Last seen": (finding) => <Time at={finding.last_seen} />,
};

/** The order ignores the last contact, so that rows do not swap places under the pointer. */
function shownOf(findings: ThreatFinding[], search: string, labels: Record<string, string> = {}) {
	const words = search.toLowerCase().split(/\s+/);
	const matches = ({
		indicator,
		source_group,
		sample_src_ips = [],
		sample_workloads = [],
		labels,
		feed_hits,
	}: Finding) => {
		const text = `${indicator} ${source_group} ${sample_src_ips} ${sample_workloads} ${labels} ${feed_hits.map((hit) => hit.feed)}`;
		return words.every((word) => [word, asciiName(word)].some((each) => text.toLowerCase().includes(each)));
	};
	return findings
		.map((each) => ({ ...each, labels: (each.sample_src_ips ?? []).flatMap((client) => labels[client] ?? []) }))
		.filter(matches)
		.sort(
			(a, b) =>
				rankOf(b.severity) - rankOf(a.severity) || b.first_seen - a.first_seen || keyOf(a).localeCompare(keyOf(b)),
		);
}

function NoFindings({ isDisabled, isFiltered }: { isDisabled: boolean; isFiltered: boolean }) {
	if (isDisabled)
		return (
			<Empty icon="warn" title="Threat detection is turned off">
				The API turns it on at <code>/api/v1/settings/threat-intel</code>.
			</Empty>
		);
	return isFiltered ? (
		<Empty icon="search" title="Nothing matches the filter">
			<a href="/threats">Clear the filter</a>
		</Empty>
	) : (
		<Empty icon="threat" title="No findings">
			Findings need a <a href="/feeds">feed</a> with a threat severity.
		</Empty>
	);
}

export function Findings() {
	const search = useParameter("q");
	const severity = useParameter("severity");
	const query = withQuery("", { severity, limit: LOADED_MAX });
	const findings = useLoad(query, (signal) => getFindings<ThreatFindings>("threats/findings", query, signal), {
		everyMs: 3000,
	});
	const labels = useLabels();
	const [silencing, setSilencing] = useState<ThreatFinding>();
	const silenceButton = (finding: ThreatFinding) => (
		<button type="button" onClick={() => setSilencing(finding)}>
			Silence
		</button>
	);
	return (
		<>
			<div class="row">
				<Search placeholder="Search by indicator, group, client, label, workload or feed" />
				<Segments
					label="Severity"
					options={{ "": "All", ...SEVERITIES }}
					value={severity}
					onChange={(severity) => setParameters({ severity })}
				/>
			</div>
			<PartialNotice answer={findings.data} />
			{findings.data?.items.length === LOADED_MAX && (
				<Notice tone="info">Only the {exact(LOADED_MAX)} most recent findings were loaded.</Notice>
			)}
			<div class="card">
				<Loaded resource={findings}>
					{({ items, disabled }) => (
						<Table<Finding>
							label="Threat findings"
							rows={shownOf(items, search, labels)}
							rowKey={keyOf}
							columns={COLUMNS}
							actions={mayWritePolicy() && silenceButton}
							empty={<NoFindings isDisabled={disabled} isFiltered={Boolean(search || severity)} />}
						/>
					)}
				</Loaded>
			</div>
			{silencing && <SilenceDialog {...silencing} onClose={() => setSilencing(undefined)} />}
		</>
	);
}
