// Asks the appliance for the smallest rule that allows one connection, and reviews it.
import { useState } from "preact/hooks";
import { post } from "../../lib/api";
import type { PolicyProposal } from "../../lib/api_types";
import { service } from "../../lib/format";
import { useLoad } from "../../lib/resource";
import { Segments } from "../../ui/form";
import { Loaded } from "../../ui/states";
import { ProposalReview } from "../policy/apply";
import type { Connection } from "./explanation";

export function ProposedRule({
	connection,
	hostname,
	onApplied,
}: {
	connection: Connection;
	hostname?: string;
	onApplied(): void;
}) {
	const [scope, setScope] = useState("group");
	const [name, setName] = useState(hostname ?? "");
	const question = { ...connection, hostname: name || undefined, scope };
	const proposal = useLoad(JSON.stringify(question), (signal) =>
		post<PolicyProposal>("policy/propose", question, signal),
	);
	const group = proposal.data?.rules[0]?.group;
	const message = `Allow ${name || connection.destination} on ${service(connection.protocol, connection.destination_port)}`;
	return (
		<>
			<div class="row spread">
				<h2>Proposed rule{group && ` for ${group}`}</h2>
				{hostname && (
					<Segments
						label="Destination"
						options={{ [hostname]: "By name", "": "By address" }}
						value={name}
						onChange={setName}
					/>
				)}
				<Segments
					label="Clients"
					options={{ group: "Whole group", client: `Only ${connection.source}` }}
					value={scope}
					onChange={setScope}
				/>
			</div>
			<Loaded resource={proposal}>
				{(data) => <ProposalReview proposal={data} message={message} onApplied={onApplied} />}
			</Loaded>
		</>
	);
}
