// Converts the records of the history to rows, and the filter line to its parameters.
import type { Query } from "../../lib/api";
import type { HistoryRecord } from "../../lib/api_types";
import { type Condition, isNetwork } from "./filter";
import { nameFields } from "./hostname";
import { NO_SERVER_NAME, type Row } from "./row";

export type HistoryRow = Row & { record: HistoryRecord };

/** The list of denials has the same words for these causes, whether XDP, the poller or the proxy met them. */
function verdictOf({ verdict, detail }: HistoryRecord): Row["verdict"] {
	if (verdict !== "denied") return verdict;
	if (/(^|^dropped_|: )blocked$/.test(detail)) return "blocked";
	return ["dropped_no_port", "dropped_table_full", "dropped_over_limit"].includes(detail) ? "dropped" : verdict;
}

export function historyRow(record: HistoryRecord): HistoryRow {
	const { client, workload, kind, detail } = record;
	const [, method, path] = (kind === "request" && detail.match(/^(\S+) (\/\S*): /)) || [];
	return {
		...record,
		record,
		key: `${record.time_ms} ${record.id}`,
		verdict: verdictOf(record),
		clients: client ? [client] : [],
		workloads: workload ? [workload] : [],
		labels: { [client]: record.label },
		...nameFields(record.aggregated ? "many destinations" : record.hostname, record.hostname_source),
		isInbound: record.direction === "inbound",
		protocol: record.protocol || kind,
		port: record.port || undefined,
		timeS: record.time_ms / 1000,
		amount: record.count,
		detail: kind === "connection" ? detail.replaceAll("_", " ") : detail,
		reason: detail === NO_SERVER_NAME ? detail : undefined,
		isPrivateAddress: detail === "private_address",
		request: method && path ? { method, path } : undefined,
	};
}

/** The appliance applies the whole filter, so that an export has the same rows. Returns null if it cannot. */
export function historyQuery(conditions: Condition[]) {
	const query: Query = {};
	for (const { key, value, isNegated } of conditions) {
		const name = { "": "search", workload: "search", host: isNetwork(value) ? "address" : "name" }[key] ?? key;
		if (isNegated || key === "proto" || name in query) return null;
		query[name] = value;
	}
	return query;
}
