// Defines the row that denials, flows and DNS queries have in common, and what a view of the Activity page provides.
import type { Coverage } from "../../ui/coverage";
import type { Column } from "../../ui/virtual_table";
import type { Connection } from "../explain/explanation";
import type { Condition } from "./filter";

export interface Row {
	key: string;
	verdict: "allowed" | "forwarded" | "audited" | "denied" | "blocked" | "dropped";
	clients: string[];
	/** Kubernetes clients, as namespace/pod or node/name. The order is not that of `clients`. */
	workloads?: string[];
	/** The labels of clients, by address. */
	labels?: Record<string, string>;
	hostname: string;
	/** As `hostname_source` in the API. It also describes `addressName`. */
	nameSource?: string;
	/** A name of the address that the client may not have used. The row then has no hostname. */
	addressName?: string;
	/** `address` connected to `port` of the client. */
	isInbound?: boolean;
	/** A DNS query has no address. */
	address: string;
	protocol: string;
	port?: number;
	/** The ports that clients sent with a denied name to the explicit proxy port. */
	requestedPorts?: number[];
	/** Only a flow has a source port. */
	sourcePort?: number;
	icmp?: { icmp_type: number; icmp_code: number };
	group: string;
	rule: string;
	/** The revision that denied the traffic. */
	revision?: number;
	timeS: number;
	/** The count of a denial, or the bytes of a flow. NaN if the share of the shown clients is not known. */
	amount: number;
	/** Older records were not counted in `amount`. */
	isPartial?: boolean;
	detail: string;
	/** Why the service plane refused the traffic. */
	reason?: string;
	/** A wildcard or a feed covers the hostname, but does not open its address. */
	isPrivateAddress?: boolean;
	/** Samples such as "GET /a". */
	requests?: string[];
	request?: { method: string; path: string };
}

/** The reason of a TLS connection that no hostname rule matches, because it shows no name. */
export const NO_SERVER_NAME = "no_server_name";

export interface View {
	path: string;
	title: string;
	/** The list is live with `liveLimit` rows. The user can load `fullLimit` rows, which pauses it. */
	liveLimit: number;
	fullLimit: number;
	verdicts?: Record<string, string>;
	columns: Column<Row>[];
	whenEmpty: string;
	scope?: string;
	/** Without `isCut`, a list is cut if it has `limit` rows. */
	load(
		conditions: Condition[],
		limit: number,
		signal: AbortSignal,
	): Promise<Coverage & { rows: Row[]; isCut?: boolean }>;
}

const urlOf = ({ hostname, address, port }: Row, path: string) =>
	`${port === 80 ? "http" : "https"}://${hostname || (address.includes(":") ? `[${address}]` : address)}:${port}${path}`;

/** The proxy has refused a name before it had an address. */
const UNKNOWN_ADDRESSES = ["", "0.0.0.0", "::"];

/** Many names share an address, so the question has the row's name. A DNS query without a port assumes HTTPS. */
export function connectionOf(row: Row, source: string): Connection {
	const { address, hostname, protocol, request, nameSource } = row;
	if (request) return { source, destination: urlOf(row, request.path), protocol, method: request.method };
	if (!address) return { source, destination: hostname, protocol: "tcp", destination_port: row.port ?? 443 };
	const isResolved = !UNKNOWN_ADDRESSES.includes(address);
	return {
		source,
		destination: isResolved ? address : hostname || address,
		...(isResolved && hostname && { hostname, shows_hostname: nameSource === "observed" || undefined }),
		protocol,
		source_port: row.sourcePort,
		destination_port: row.port,
		...row.icmp,
	};
}
