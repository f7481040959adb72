// Lists denied and audited traffic from the findings, which have one entry for each group and destination.
import { get, withQuery } from "../../lib/api";
import type { AuditFinding, HistoryRecord } from "../../lib/api_types";
import { compact, protocolName } from "../../lib/format";
import { type Envelope, getFindings } from "../../ui/coverage";
import { COLUMNS } from "./columns";
import { requiredValue } from "./filter";
import { historyRow } from "./history_rows";
import type { Row, View } from "./row";

/** The policy alone decides about these types, so an explanation can tell whether the traffic passes now. */
const POLICY_TYPES = ["dns_deny", "l4_deny", "icmp_deny"];
const OTHER_TYPES: Record<string, Pick<Row, "verdict" | "detail">> = {
	blocked: { verdict: "blocked", detail: "A temporary block covered this traffic." },
	nat_exhausted: { verdict: "dropped", detail: "No NAT port was free." },
	admission_deny: { verdict: "dropped", detail: "The flow table had no room." },
	tls_deny: { verdict: "denied", detail: "The TLS server name did not match the address." },
};

function rowOf(finding: AuditFinding): Row {
	const { finding_type: type, source_group: group, dst_ip, dst_port, proto, icmp_type, icmp_code } = finding;
	const hostname = finding.hostname ?? finding.sni ?? finding.fqdn ?? "";
	const [, method, path] = finding.detail?.match(/^([A-Z-]+) (\/\S*): /) ?? [];
	return {
		key: JSON.stringify([
			type,
			finding.policy_id,
			group,
			hostname,
			dst_ip,
			dst_port,
			proto,
			icmp_type,
			icmp_code,
			finding.query_type,
		]),
		verdict: finding.audited ? "audited" : (OTHER_TYPES[type]?.verdict ?? "denied"),
		clients: finding.sample_src_ips,
		workloads: finding.sample_workloads,
		hostname,
		address: dst_ip ?? "",
		protocol: type === "dns_deny" ? "dns" : protocolName(proto ?? 0),
		port: dst_port ?? undefined,
		icmp: icmp_type === null ? undefined : { icmp_type, icmp_code: icmp_code ?? 0 },
		group,
		rule: finding.rule ?? "",
		revision: POLICY_TYPES.includes(type) ? finding.revision : undefined,
		timeS: finding.last_seen,
		amount: finding.count,
		detail: finding.detail ?? OTHER_TYPES[type]?.detail ?? "",
		reason: finding.reason,
		requests: finding.sample_requests,
		request: method && path ? { method, path } : undefined,
	};
}

/** A finding names only a few of its clients, so the history supplies the rows that the findings lack. */
async function rowsFromHistory(client: string, known: Row[], signal: AbortSignal) {
	const keyOf = (row: Row, client?: string) => [client, row.address || row.hostname, row.protocol, row.port].join(" ");
	const listed = new Set(known.flatMap((row) => row.clients.map((each) => keyOf(row, each))));
	const pages = await Promise.all(
		["denied", "audited"].map((verdict) =>
			get<Envelope<HistoryRecord>>(withQuery("history", { client, verdict, limit: 500 }), signal),
		),
	);
	const rows = new Map<string, Row>();
	for (const record of pages.flatMap((page) => page.items)) {
		const row = historyRow(record);
		const key = keyOf(row, record.client);
		const newer = rows.get(key);
		if (newer) newer.amount += row.amount;
		else if (!listed.has(key) && !record.aggregated) rows.set(key, { ...row, key });
	}
	return [...rows.values()];
}

export const DENIALS: View = {
	path: "/activity",
	title: "Denials",
	liveLimit: 500,
	fullLimit: 10_000,
	verdicts: { "": "All", denied: "Denied", audited: "Audited" },
	whenEmpty: "Connections and DNS queries appear here when the policy denies or audits them.",
	columns: [
		COLUMNS.destination,
		COLUMNS.service,
		COLUMNS.client,
		COLUMNS.verdict,
		COLUMNS.rule,
		{
			title: "Count",
			widthPx: 76,
			fromPx: 960,
			isNumber: true,
			cell: (row) => compact(row.amount),
			sortBy: (row) => row.amount,
		},
		COLUMNS.time,
	],
	async load(conditions, limit, signal) {
		const host = requiredValue(conditions, "host");
		const isName = /^[\w-]+(\.[\w-]+)*\.[a-z]+$/.test(host);
		const query = {
			limit,
			src_cidr: requiredValue(conditions, "client"),
			dst_port: requiredValue(conditions, "port"),
			host: isName ? host : null,
		};
		const types = [...POLICY_TYPES, ...Object.keys(OTHER_TYPES)].map((type) => `&finding_type=${type}`);
		const answer = await getFindings<Envelope<AuditFinding>>(
			"audit/findings",
			withQuery("", query) + types.join(""),
			signal,
		);
		const rows = answer.items.map(rowOf);
		// The history can be off.
		if (query.src_cidr) rows.push(...(await rowsFromHistory(query.src_cidr, rows, signal).catch(() => [])));
		return { ...answer, rows };
	},
};
