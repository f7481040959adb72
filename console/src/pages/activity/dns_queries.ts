// Lists the most recent DNS queries. The appliance records them only while a client asks for this list.
import { get, withQuery } from "../../lib/api";
import type { DnsQuery } from "../../lib/api_types";
import type { Envelope } from "../../ui/coverage";
import { COLUMNS } from "./columns";
import { requiredValue } from "./filter";
import type { Row, View } from "./row";

function rowsOf(queries: DnsQuery[]) {
	let repeats = 0; // of the same millisecond
	return queries.map((query, index): Row => {
		repeats = queries[index - 1]?.time_ms === query.time_ms ? repeats + 1 : 0;
		return {
			key: `${query.time_ms} ${repeats}`,
			verdict: query.audited ? "audited" : query.allowed ? "allowed" : "denied",
			clients: [query.source_address],
			hostname: query.hostname,
			address: "",
			protocol: "dns",
			group: query.group_name,
			rule: query.rule_name,
			timeS: query.time_ms / 1000,
			amount: 1,
			detail: `${query.query_type} ${query.addresses.join(", ") || query.response}`,
		};
	});
}

export const DNS_QUERIES: View = {
	path: "/activity/dns",
	title: "DNS queries",
	liveLimit: 500,
	fullLimit: 2000,
	verdicts: { "": "All", allowed: "Allowed", denied: "Denied", audited: "Audited" },
	whenEmpty:
		"Queries are recorded while this page is open. Clients must use the firewall's DNS proxy as their resolver.",
	columns: [
		{ ...COLUMNS.destination, title: "Name" },
		{ title: "Answer", widthPx: 170, fromPx: 960, cell: (row) => row.detail },
		COLUMNS.client,
		COLUMNS.verdict,
		COLUMNS.rule,
		{ ...COLUMNS.time, title: "Time" },
	],
	async load(conditions, limit, signal) {
		const query = {
			limit,
			client: requiredValue(conditions, "client"),
			name: requiredValue(conditions, "host").replace("*", ""),
		};
		const answer = await get<Envelope<DnsQuery>>(withQuery("dns/queries", query), signal);
		return { ...answer, rows: rowsOf(answer.items) };
	},
};
