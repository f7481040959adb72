// Explains one row in a side panel, and offers to allow or block its traffic.
import { useState } from "preact/hooks";
import { withQuery } from "../../lib/api";
import { capitalised, sampleOf } from "../../lib/format";
import { isAdmin, mayWritePolicy } from "../../lib/session";
import { Dialog } from "../../ui/dialog";
import { Select } from "../../ui/form";
import { Properties, Time } from "../../ui/layout";
import { Notice } from "../../ui/states";
import { BlockButton } from "../blocks";
import { Explanation } from "../explain/explanation";
import { ProposedRule } from "../explain/proposed_rule";
import { BlockHostButton } from "../policy/block_host";
import { RuleLink } from "../policy/rule_link";
import { serviceOf } from "./columns";
import { NameOrigin } from "./hostname";
import { connectionOf, NO_SERVER_NAME, type Row } from "./row";

interface Props {
	row: Row;
	onClose(): void;
}

const InboundPanel = ({ row, onClose }: Props) => (
	<Dialog title={`Inbound to ${row.clients[0]}`} isPanel onClose={onClose}>
		<Properties
			entries={{
				From: row.address,
				To: <a href={`/clients/${row.clients[0]}`}>{row.clients[0]}</a>,
				Service: serviceOf(row),
				Rule: <RuleLink {...row} />,
				Seen: <Time at={row.timeS} />,
			}}
		/>
		{isAdmin() && (
			<div class="row panel-footer">
				<BlockButton title="Block the client" address={row.address} onDone={onClose} />
			</div>
		)}
	</Dialog>
);

export const RowPanel = (props: Props) =>
	props.row.isInbound ? <InboundPanel {...props} /> : <OutboundPanel {...props} />;

/** An explanation of the address would show only the first packet, which the hostname rule allows. */
function NamelessHello({ row, client, onClose }: Props & { client: string }) {
	const [isProposing, setProposing] = useState(false);
	return (
		<>
			<Notice tone="info">
				The client sent no TLS server name, so the hostname rule <RuleLink {...row} /> does not match. Let the client
				connect by name, or allow the address, which opens every site there. To admit such clients at all addresses of
				the rule, set <code>allow_without_sni</code> on it.
			</Notice>
			{isProposing ? (
				<ProposedRule connection={connectionOf(row, client)} onApplied={onClose} />
			) : (
				client &&
				mayWritePolicy() && (
					<div>
						<button type="button" class="primary" onClick={() => setProposing(true)}>
							Propose a rule
						</button>
					</div>
				)
			)}
		</>
	);
}

function OutboundPanel({ row, onClose }: Props) {
	const [client, setClient] = useState(row.clients[0] ?? "");
	const { hostname, address, requestedPorts = [] } = row;
	const [port, setPort] = useState(row.port ?? requestedPorts[0]);
	const connection = connectionOf({ ...row, port }, client);
	const workloads = row.workloads?.join(", ");
	const explainPage = withQuery("/explain", { from: client, to: address || hostname, port });
	return (
		<Dialog title={hostname || address || "Unknown destination"} isPanel onClose={onClose}>
			<p class="muted">
				{capitalised(row.verdict)} <Time at={row.timeS} />: {address ? `${serviceOf(row)} to ${address}` : "DNS query"}{" "}
				from {sampleOf(row.clients) || "an unknown client"}. {!row.reason && capitalised(row.detail)}
			</p>
			<NameOrigin row={row} />
			{workloads && <Properties entries={{ Workloads: workloads }} />}
			{row.reason && <Properties entries={{ Reason: <code>{row.reason}</code>, Detail: row.detail }} />}
			{row.requests && row.requests.length > 1 && (
				<Properties entries={{ Requests: row.requests.map((each) => <div key={each}>{each}</div>) }} />
			)}
			{row.clients.length > 1 && (
				<Select
					label="Client"
					name="client"
					options={Object.fromEntries(row.clients.map((each) => [each, each]))}
					onChange={setClient}
				/>
			)}
			{requestedPorts.length > 1 && (
				<Select
					label="Port"
					name="port"
					options={Object.fromEntries(requestedPorts.map((each) => [each, `tcp/${each}`]))}
					initial={String(port)}
					onChange={(chosen) => setPort(Number(chosen))}
				/>
			)}
			{!address && !port && (
				<p class="muted">
					A query names no port, so this assumes tcp/443. <a href={explainPage}>Choose another port</a>
				</p>
			)}
			{row.isPrivateAddress && (
				<Notice tone="info">
					A wildcard or a feed covers this name, but opens no private address. Allow the exact name. To open private
					addresses for all names of the rule, set <code>allow_private_answers</code> on it.
				</Notice>
			)}
			{row.reason === NO_SERVER_NAME ? (
				<NamelessHello row={row} client={client} onClose={onClose} />
			) : row.reason && row.reason !== "policy" ? (
				<Notice tone="info">
					No rule denied this traffic. See the state of <a href="/interception">TLS interception</a>.
				</Notice>
			) : client ? (
				<Explanation
					key={`${client} ${port}`}
					connection={connection}
					hostname={connection.hostname}
					onApplied={onClose}
				/>
			) : (
				<Notice tone="info">
					No client was sampled. <a href={explainPage}>Enter a client</a> for an explanation.
				</Notice>
			)}
			{isAdmin() && (
				<div class="row panel-footer">
					{hostname && mayWritePolicy() && (
						<BlockHostButton hostname={hostname} client={client} group={row.group} onApplied={onClose} />
					)}
					{client && <BlockButton title="Block the client" address={client} onDone={onClose} />}
					{address && <BlockButton title="Block the destination" address={address} onDone={onClose} />}
				</div>
			)}
		</Dialog>
	);
}
