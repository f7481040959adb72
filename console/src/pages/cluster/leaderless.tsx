// Shows how far the records of a leaderless cluster have spread, and the policy writes that lost a conflict.
import { write } from "../../lib/api";
import type { LeaderlessStatus } from "../../lib/api_types";
import { plural } from "../../lib/format";
import { isAdmin } from "../../lib/session";
import { ActionButton } from "../../ui/form";
import { Badge, Card, Stat, Time } from "../../ui/layout";
import { Notice } from "../../ui/states";
import { Table } from "../../ui/table";
import { UserName } from "../../ui/user_name";
import { useCurrentRevision } from "../policy/status";

const Conflicts = ({ conflicts }: Pick<LeaderlessStatus, "conflicts">) => (
	<Card
		title="Conflicts"
		note="A concurrent write replaced these revisions. Those that merge by themselves leave this list."
		actions={isAdmin() && <ActionButton action={() => write("POST", "cluster/acknowledge")}>Acknowledge</ActionButton>}
	>
		<Table
			label="Conflicts"
			rows={conflicts}
			rowKey={(row) => row.revision}
			columns={{
				Revision: ({ revision }) => <a href={`/policy/history?revision=${revision}`}>Revision {revision}</a>,
				Message: (row) => row.message || null,
				Author: (row) => <UserName subject={row.author} />,
				Written: (row) => <Time at={row.time} />,
			}}
		/>
	</Card>
);

export function Leaderless({ mode, fabric, members, conflicts }: LeaderlessStatus) {
	const revision = useCurrentRevision();
	const copies = members.filter((member) => member.up && member.current).length;
	if (mode === "separate")
		return <Notice tone="warn">This node does not share its policy and accounts with the other members.</Notice>;
	return (
		<>
			<div class="grid dense">
				<Stat label="Mode" value="Leaderless">
					over fabric {fabric}
				</Stat>
				<Stat label="Up to date" value={`${copies} of ${members.length}`}>
					members
				</Stat>
				<Stat label="Failure tolerance" value={plural(Math.max(0, copies - 1), "member")}>
					can fail
				</Stat>
				<Stat label="Policy revision" value={revision}>
					on this node
				</Stat>
			</div>
			{conflicts.length > 0 && <Conflicts conflicts={conflicts} />}
			<Card title="Members">
				<Table
					label="Members"
					rows={members}
					rowKey={(member) => member.id}
					columns={{
						Member: (member) => <strong>{member.name || member.id}</strong>,
						Address: (member) => [member.endpoint, member.instance_id].filter(Boolean).join(" on "),
						Records: ({ up, current }) =>
							up ? (
								<Badge tone={current ? "good" : "warn"}>{current ? "up to date" : "differ"}</Badge>
							) : (
								<Badge tone="bad">unreachable</Badge>
							),
						Problem: (member) => member.fault || null,
					}}
				/>
			</Card>
		</>
	);
}
