// Shows the members of one gossip fabric.
import type { Fabric } from "../../lib/api_types";
import { duration } from "../../lib/format";
import { Badge, Card, type Tone } from "../../ui/layout";
import { Headline } from "../../ui/states";
import { Table } from "../../ui/table";

const TONES: Record<string, Tone> = { alive: "good", suspect: "warn" };

export function FabricHealth({ fabrics }: { fabrics: Fabric[] }) {
	const isWhole = fabrics.every(
		({ state, members }) => state === "joined" && members.every((member) => ["alive", "left"].includes(member.state)),
	);
	return (
		<Headline tone={isWhole ? "good" : "warn"} title={isWhole ? "Cluster healthy" : "Cluster degraded"}>
			{fabrics.map(({ name, members_up, members }) => (
				<p key={name}>
					Fabric {name}: {members_up} of {members.length} up
				</p>
			))}
		</Headline>
	);
}

export const FabricCard = ({ name, state, members_up, members }: Fabric) => (
	<Card
		title={`Fabric ${name}`}
		note={`${members_up} of ${members.length} up`}
		actions={<Badge tone={state === "joined" ? "good" : "warn"}>{state}</Badge>}
	>
		<Table
			label={`Fabric ${name}`}
			rows={members}
			rowKey={(member) => member.id}
			columns={{
				Member: (member) => (
					<>
						<strong>{member.name || member.id}</strong>
						<p class="muted small">{[member.endpoint, member.instance_id].filter(Boolean).join(" on ")}</p>
					</>
				),
				State: ({ state, drained }) => (
					<>
						<Badge tone={TONES[state] ?? "bad"}>{state}</Badge> {drained && <Badge tone="warn">drained</Badge>}
					</>
				),
				Zone: (member) => member.zone || null,
				Version: (member) => member.version || null,
				Transports: (member) => member.transports?.join(", "),
				"Last contact": ({ is_self, heard_ms_ago }) =>
					is_self ? "this node" : heard_ms_ago === null ? null : `${duration(heard_ms_ago / 1000)} ago`,
			}}
		/>
	</Card>
);
