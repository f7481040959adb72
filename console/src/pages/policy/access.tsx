// Says which clients gain or lose what. The appliance writes the sentences, so `policy diff` prints the same ones.
import type { ExamplePacket, PacketOutcome, PolicyDifference } from "../../lib/api_types";
import { service } from "../../lib/format";
import { Badge } from "../../ui/layout";
import { ChangedFields } from "./changed_fields";

const BADGES = {
	opens: () => <Badge tone="good">Opens</Badge>,
	closes: () => <Badge tone="bad">Closes</Badge>,
	redirects: () => <Badge>Changes</Badge>,
	inspects: () => <Badge tone="warn">Inspection</Badge>,
};

const hostOf = (packet: ExamplePacket) =>
	packet.any_external_address ? "external address" : packet.hostname || packet.destination;
const target = (packet: ExamplePacket) => `${hostOf(packet)} ${service(packet.protocol, packet.destination_port)}`;
export const describe = (packet: ExamplePacket) => `${packet.source} → ${target(packet)}`;
const clientsOf = (packet: ExamplePacket, { group }: PacketOutcome) =>
	group && group !== "default" ? `in group ${group}` : `for clients such as ${packet.source}`;

function handling({ allowed, rejected, forward_to }: PacketOutcome) {
	if (forward_to) return `forwarded to ${forward_to}`;
	if (allowed) return "allowed";
	return rejected ? "rejected" : "dropped";
}

function Example({ packet, from, to }: PolicyDifference["examples"][number]) {
	const side = to.allowed ? to : from;
	const clients = packet.inbound ? `inbound, from sources such as ${packet.source}` : clientsOf(packet, side);
	const isDetail = from.allowed === to.allowed;
	return (
		<p>
			{BADGES[isDetail ? "redirects" : to.allowed ? "opens" : "closes"]()} {target(packet)}{" "}
			<span class="muted">
				{clients}
				{isDetail ? `: was ${handling(from)}, now ${handling(to)}` : side.forward_to && `, ${handling(side)}`}
			</span>
		</p>
	);
}

type Change = PolicyDifference["access"]["changes"][number];

const sentenceOf = ({ effect, sentence, example, rules_before, rules_after }: Change) => (
	<div key={sentence}>
		<p>
			{BADGES[effect]()} {sentence}
		</p>
		<p class="small muted">
			{!example.inbound && `Example: ${describe(example)}. `}
			Decided by {rules_after.join(", ") || "no rule"}; before by {rules_before.join(", ") || "no rule"}.
		</p>
	</div>
);

export function AccessChanges({ access, examples, equivalent, fields }: PolicyDifference) {
	// Example packets add what no sentence says: a drop that becomes a reject, and changes beyond a limit.
	const needsExamples = !access.complete || !access.changes.length;
	const shown = examples.filter(({ from, to }) => needsExamples || (!from.allowed && !to.allowed));
	const conditional = access.changes.filter((change) => change.conditional);
	return (
		<>
			{equivalent && <p class="muted">Both policies allow the same traffic.</p>}
			{access.changes.filter((change) => !change.conditional).map(sentenceOf)}
			{conditional.length > 0 && (
				<details open={conditional.length === access.changes.length}>
					<summary>Show the changes that depend on the address of a name</summary>
					<div class="stack tight">{conditional.map(sentenceOf)}</div>
				</details>
			)}
			{shown.map((example) => (
				<Example key={describe(example.packet)} {...example} />
			))}
			{needsExamples && access.changes.length + shown.length > 0 && (
				<p class="muted">These are examples. The list may lack changes and exceptions.</p>
			)}
			{!equivalent && !access.changes.length && !shown.length && (
				<p class="muted">The comparison found no difference in traffic, but cannot rule one out.</p>
			)}
			<ChangedFields fields={fields} />
		</>
	);
}
