// Renders the cells that all views of the Activity page share.
import { get, withQuery } from "../../lib/api";
import type { DnsExplanation } from "../../lib/api_types";
import { capitalised, SAMPLE_COUNT, service } from "../../lib/format";
import { useLoad } from "../../lib/resource";
import { Badge, Time } from "../../ui/layout";
import type { Column } from "../../ui/virtual_table";
import { explain, isAudited } from "../explain/explanation";
import { RuleLink } from "../policy/rule_link";
import { useEnforcedRevision } from "../policy/status";
import { Hostname } from "./hostname";
import { connectionOf, NO_SERVER_NAME, type Row } from "./row";

/** A row that only scrolls past causes no request. */
const SETTLE_MS = 200;
const TONES = {
	allowed: "good",
	forwarded: "good",
	audited: "warn",
	denied: "bad",
	blocked: "bad",
	dropped: "bad",
} as const;

async function passes(row: Row, client: string, signal: AbortSignal) {
	if (row.address) {
		// Only a URL with an address describes TLS without a server name.
		const request = row.reason === NO_SERVER_NAME ? { method: "GET", path: "/" } : row.request;
		const answer = await explain(connectionOf({ ...row, request }, client), signal);
		const { needs_certificate, needs_response } = answer.inspection ?? {};
		return answer.allowed && !isAudited(answer) && !needs_certificate && !needs_response;
	}
	const answer = await get<DnsExplanation>(withQuery("dns/explain", { name: row.hostname, client }), signal);
	return answer.allowed && !answer.audited;
}

async function passesForAllClients(row: Row, signal: AbortSignal) {
	await new Promise((resolve) => setTimeout(resolve, SETTLE_MS));
	for (const client of row.clients) if (!(await passes(row, client, signal))) return false;
	return row.clients.length > 0;
}

/** A denial by an earlier revision is evaluated again, so that the row shows whether a change has fixed it. */
function Verdict({ row }: { row: Row }) {
	const revision = useEnforcedRevision();
	const isOutdated = row.revision !== undefined && row.revision < revision;
	const passesNow = useLoad(isOutdated ? `${row.key} ${revision}` : null, (signal) =>
		passesForAllClients(row, signal),
	).data;
	return passesNow ? (
		<Badge tone="good">Passes now</Badge>
	) : (
		<Badge tone={TONES[row.verdict]}>{capitalised(row.verdict)}</Badge>
	);
}

export const serviceOf = (row: Row) => service(row.protocol, row.port);
export const destinationOf = (row: Row) => (row.isInbound ? row.clients[0] : row.hostname || row.address) || "unknown";
const firstOf = ([first = "–", ...others]: string[]) =>
	others.length ? `${first} +${others.length + 1 < SAMPLE_COUNT ? "" : "≥"}${others.length}` : first;
const clientsOf = ({ clients, isInbound, address }: Row) => (isInbound ? address : firstOf(clients));

const clientCell = ({ clients, isInbound, address, workloads = [], labels = {} }: Row) => (
	<>
		{isInbound ? (
			address
		) : clients.length === 1 ? (
			<a href={`/clients/${clients[0]}`}>{clients[0]}</a>
		) : (
			firstOf(clients)
		)}
		{!isInbound && clients.length === 1 && labels[clients[0] ?? ""] ? (
			<p class="muted truncate" title={labels[clients[0] ?? ""]}>
				{labels[clients[0] ?? ""]}
			</p>
		) : (
			workloads.length > 0 && (
				<p class="muted truncate" title={workloads.join(", ")}>
					{firstOf(workloads)}
				</p>
			)
		)}
	</>
);

function remarkOf({ request, reason, hostname, address, addressName, isInbound }: Row) {
	if (isInbound) return "inbound";
	if (addressName && !request && !reason) return `perhaps ${addressName}`;
	if (reason && reason !== "policy") return reason;
	return request ? `${request.method} ${request.path}` : hostname && address;
}

export const COLUMNS = {
	destination: {
		title: "Destination",
		sortBy: destinationOf,
		cell: (row) => (
			<>
				<Hostname source={row.hostname && !row.isInbound ? row.nameSource : ""}>{destinationOf(row)}</Hostname>{" "}
				<span class="muted small wide-only">{remarkOf(row)}</span>
				<span class="muted narrow-only">
					{serviceOf(row)} from {clientsOf(row)}
				</span>
			</>
		),
	},
	service: { title: "Service", widthPx: 104, fromPx: 600, cell: serviceOf, sortBy: (row) => row.port ?? 0 },
	client: { title: "Client", widthPx: 140, fromPx: 500, cell: clientCell, sortBy: clientsOf },
	verdict: { title: "Verdict", widthPx: 124, cell: (row) => <Verdict row={row} /> },
	rule: {
		title: "Rule",
		widthPx: 200,
		fromPx: 780,
		cell: (row) => <RuleLink group={row.group} rule={row.rule} revision={row.revision} />,
		sortBy: (row) => row.group + row.rule,
	},
	time: {
		title: "Last seen",
		widthPx: 110,
		fromPx: 880,
		isNumber: true,
		cell: (row) => (
			<span class="muted">
				<Time at={row.timeS} />
			</span>
		),
		sortBy: (row) => row.timeS,
	},
} satisfies Record<string, Column<Row>>;
