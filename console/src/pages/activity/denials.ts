// Lists denied and audited traffic from the findings, which have one entry for each group and destination.
import { get, withQuery } from "../../lib/api";
import type { AuditFinding, HistoryPage } from "../../lib/api_types";
import { compact, protocolName, SAMPLE_COUNT } from "../../lib/format";
import { type Envelope, getFindings } from "../../ui/coverage";
import { COLUMNS } from "./columns";
import { type Condition, filterRows, isNetwork, requiredValue } from "./filter";
import { historyRow } from "./history_rows";
import { nameFields } from "./hostname";
import { NO_SERVER_NAME, type Row, type View } from "./row";

/** The policy alone decides about these types. */
const POLICY_TYPES = ["dns_deny", "l4_deny", "icmp_deny"];
const OTHER_TYPES: Record<string, Pick<Row, "verdict" | "detail">> = {
	blocked: { verdict: "blocked", detail: "A temporary block covered this traffic." },
	nat_exhausted: { verdict: "dropped", detail: "No NAT port was free." },
	admission_deny: { verdict: "dropped", detail: "The flow table had no room." },
	tls_deny: { verdict: "denied", detail: "The server name or Host is not allowed at this address and port." },
};

const HISTORY_ROWS = 1000;

function nameSourceOf({ hostname, sni, fqdn_resolved_by = [], sample_src_ips }: AuditFinding) {
	if (hostname || sni) return "observed";
	return sample_src_ips.every((client) => fqdn_resolved_by.includes(client)) ? "client_lookup" : "other_lookup";
}

/** Whether one explanation for each client can tell that the traffic passes now. */
function isExplainable({ finding_type: type, reason = "policy", sni, proto, sample_requests = [] }: AuditFinding) {
	if (type !== "tls_deny") return POLICY_TYPES.includes(type);
	if (reason === NO_SERVER_NAME) return protocolName(proto ?? 0) === "tcp";
	return reason === "policy" && Boolean(sni) && sample_requests.length <= 1;
}

function rowOf(finding: AuditFinding): Row {
	const { finding_type: type, source_group: group, dst_ip, dst_port, proto, icmp_type, icmp_code } = finding;
	// An inferred name would look like the one that was denied.
	const hostname = finding.reason === NO_SERVER_NAME ? "" : (finding.hostname ?? finding.sni ?? finding.fqdn ?? "");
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
			finding.reason,
		]),
		verdict: finding.audited ? "audited" : (OTHER_TYPES[type]?.verdict ?? "denied"),
		clients: finding.sample_src_ips,
		workloads: finding.sample_workloads,
		...nameFields(hostname, nameSourceOf(finding)),
		address: dst_ip ?? "",
		protocol: type === "dns_deny" ? "dns" : protocolName(proto ?? 0),
		port: dst_port ?? undefined,
		requestedPorts: finding.sample_ports,
		icmp: icmp_type === null ? undefined : { icmp_type, icmp_code: icmp_code ?? 0 },
		group,
		rule: finding.rule ?? "",
		revision: isExplainable(finding) ? finding.revision : undefined,
		timeS: finding.last_seen,
		amount: finding.count,
		detail: finding.detail ?? OTHER_TYPES[type]?.detail ?? "",
		reason: finding.reason,
		requests: finding.sample_requests,
		request: method && path ? { method, path } : undefined,
	};
}

const keyOf = (row: Row, client?: string) => [client, row.address, row.hostname, row.protocol, row.port].join(" ");

/** Sums the records of each client, destination and verdict. */
async function rowsFromHistory(client: string, signal: AbortSignal) {
	const rows = new Map<string, Row>();
	const load = async (verdict: string) => {
		const page = await get<HistoryPage>(withQuery("history", { client, verdict, limit: HISTORY_ROWS }), signal);
		for (const record of page.items.filter(({ aggregated, count }) => count && !aggregated)) {
			const row = historyRow(record);
			const key = `${keyOf(row, record.client)} ${row.verdict}`;
			const newer = rows.get(key);
			if (newer) newer.amount += row.amount;
			else rows.set(key, { ...row, key, isPartial: Boolean(page.next) });
		}
	};
	await Promise.all(["denied", "audited"].map(load));
	return [...rows.values()];
}

/** A finding counts all its clients together and names only a few. The history replaces one that may have others. */
async function rowsOfClient(client: string, findings: Row[], signal: AbortSignal) {
	const selection: Condition[] = [{ key: "client", value: client, isNegated: false }];
	const selected = filterRows(findings, selection).map((row) =>
		row.clients.length < SAMPLE_COUNT ? row : { ...row, amount: Number.NaN },
	);
	const byKey = (rows: Row[]) =>
		new Map(rows.flatMap((row) => row.clients.map((each) => [keyOf(row, each), row] as const)));
	const isShared = (row: Row) => Number.isNaN(row.amount);
	const [exact, shared] = [byKey(selected.filter((row) => !isShared(row))), byKey(selected.filter(isShared))];
	const stored = await rowsFromHistory(client, signal).catch(() => []); // The history can be off.
	const added = stored
		.filter((row) => !exact.has(keyOf(row, row.clients[0])))
		.map((row) => {
			const finding = shared.get(keyOf(row, row.clients[0]));
			return finding?.verdict === row.verdict ? { ...row, revision: finding.revision, reason: finding.reason } : row;
		});
	const replaced = byKey(added);
	const isReplaced = (row: Row) => isShared(row) && row.clients.every((each) => replaced.has(keyOf(row, each)));
	return [...selected.filter((row) => !isReplaced(row)), ...added];
}

export const DENIALS: View = {
	path: "/activity",
	title: "Denied or audited",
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
			cell: (row) => (Number.isNaN(row.amount) ? "–" : `${row.isPartial ? "≥ " : ""}${compact(row.amount)}`),
			sortBy: (row) => row.amount || 0,
		},
		COLUMNS.time,
	],
	async load(conditions, limit, signal) {
		const host = requiredValue(conditions, "host");
		const isName = /^(\*\.)?([\w-]{1,63}\.)*[a-z][\w-]{0,62}$/.test(host);
		const query = {
			limit,
			src_cidr: requiredValue(conditions, "client"),
			dst_port: requiredValue(conditions, "port"),
			host: isName ? host : null,
			dst_cidr: isNetwork(host) ? host : null,
		};
		const types = [...POLICY_TYPES, ...Object.keys(OTHER_TYPES)].map((type) => `&finding_type=${type}`);
		const answer = await getFindings<Envelope<AuditFinding>>(
			"audit/findings",
			withQuery("", query) + types.join(""),
			signal,
		);
		const rows = answer.items.map(rowOf);
		const isCut = rows.length >= limit;
		return { ...answer, isCut, rows: query.src_cidr ? await rowsOfClient(query.src_cidr, rows, signal) : rows };
	},
};
