// Shows the health and the members of a Raft cluster.
import { useRef } from "preact/hooks";
import type { ClusterInfo, ClusterInfoNode, Fabric, MemberLabels } from "../../lib/api_types";
import { duration, plural } from "../../lib/format";
import { useGet } from "../../lib/resource";
import type { Envelope } from "../../ui/coverage";
import { Badge, Card, Stat, Time } from "../../ui/layout";
import { Headline } from "../../ui/states";
import { Table } from "../../ui/table";

/** A member that stops answering keeps its last labels, or those that a fabric knows. */
function useLabels(fabrics: Fabric[] = []) {
	const known = useRef(new Map<string, MemberLabels>()).current;
	const { data } = useGet<Envelope<MemberLabels>>("cluster/labels", 10_000);
	for (const labels of [...fabrics.flatMap((fabric) => fabric.members), ...(data?.items ?? [])])
		known.set(labels.uuid, labels);
	return known;
}

export function RaftHealth({ leader, nodes, voters_connected, quorum }: ClusterInfo) {
	const missing = nodes.filter((member) => !member.connected).length;
	const failing = nodes.filter((member) => member.policy_fault).length;
	if (!leader || voters_connected < quorum)
		return (
			<Headline tone="bad" title="No leader">
				Changes are refused. Each running node still enforces its last policy.
			</Headline>
		);
	if (missing)
		return (
			<Headline tone="warn" title="Cluster degraded">
				This node cannot reach {plural(missing, "member")}.
			</Headline>
		);
	if (failing)
		return (
			<Headline tone="warn" title="Cluster degraded">
				{plural(failing, "member")} cannot enforce the current policy.
			</Headline>
		);
	return (
		<Headline tone="good" title="Cluster healthy">
			Every member is reachable.
		</Headline>
	);
}

const state = ({ connected, status, drained, away_ms }: ClusterInfoNode) => (
	<>
		{!connected && <Badge tone="bad">unreachable</Badge>}
		{connected && status !== "active" && <Badge tone="warn">{status}</Badge>}
		{connected && status === "active" && !drained && <Badge tone="good">active</Badge>}{" "}
		{away_ms !== undefined && <span class="muted small">for at least {duration(away_ms / 1000)}</span>}{" "}
		{drained && <Badge tone="warn">drained</Badge>}
	</>
);

export function Raft({ info }: { info: ClusterInfo }) {
	const labels = useLabels(info.fabrics);
	const nameOf = (member: ClusterInfoNode) => member.name || labels.get(member.uuid)?.name || member.uuid.slice(0, 8);
	const leader = info.nodes.find((member) => member.node_id === info.leader);
	return (
		<>
			<div class="card">
				<RaftHealth {...info} />
			</div>
			<div class="grid dense">
				<Stat label="Leader" value={leader && nameOf(leader)}>
					term {info.term}
				</Stat>
				<Stat label="Voters" value={`${info.voters_connected} of ${info.voter_count}`}>
					quorum is {info.quorum}
				</Stat>
				<Stat label="Failure tolerance" value={plural(info.losses_survived, "voter")}>
					can fail
				</Stat>
				<Stat label="Policy revision" value={info.policy_revision}>
					committed
				</Stat>
			</div>
			<Card title="Members">
				<Table
					label="Members"
					rows={info.nodes}
					rowKey={(member) => member.uuid}
					columns={{
						Member: (member) => (
							<>
								<strong>{nameOf(member)}</strong> {member.is_self && <Badge>this node</Badge>}
								<p class="muted small">{member.endpoint}</p>
							</>
						),
						State: state,
						Role: ({ role }) => (role === "leader" ? <Badge tone="info">leader</Badge> : role),
						Zone: ({ uuid, zone }) => zone || labels.get(uuid)?.zone || null,
						Version: (member) => member.version || labels.get(member.uuid)?.version,
						Revision: (member) => (
							<>
								{member.dataplane_applied_rev ?? "–"}
								<p class="muted small">{member.policy_fault}</p>
							</>
						),
						"Certificate expires": (member) => <Time at={member.certificate_expires_at} absent="unknown" />,
					}}
				/>
			</Card>
		</>
	);
}
