// Shows the roles and the lag of a failover pair, and starts or ends the maintenance of this node.
import { write } from "../../lib/api";
import { exact } from "../../lib/format";
import { isAdmin } from "../../lib/session";
import { FormButton } from "../../ui/dialog";
import { ActionButton } from "../../ui/form";
import { Badge, Card, Properties } from "../../ui/layout";

interface PairNode {
	node: number;
	role: string;
	ready: boolean;
	maintenance: boolean;
}
export interface Pair {
	self: PairNode;
	peer: PairNode | null;
	in_sync: boolean;
	lag_ms: number;
	differences: string[];
}

const roleOf = ({ node, role, ready, maintenance }: PairNode) => (
	<>
		Node {node} <Badge tone={role === "active" ? "good" : "info"}>{role}</Badge>{" "}
		{(maintenance || !ready) && <Badge tone="warn">{maintenance ? "in maintenance" : "not ready"}</Badge>}
	</>
);

export function PairCard({ self, peer, in_sync, lag_ms, differences }: Pair) {
	const action = self.maintenance ? (
		<ActionButton action={() => write("POST", "pair/resume")}>End maintenance</ActionButton>
	) : (
		<FormButton title="Start maintenance" submit="Hand over" onSubmit={() => write("POST", "pair/handover")}>
			<p>The peer serves all traffic. Connections through the proxy of this node are reset.</p>
		</FormButton>
	);
	return (
		<Card title="Failover pair" actions={isAdmin() && action}>
			<Properties
				entries={{
					"This node": roleOf(self),
					Peer: peer ? roleOf(peer) : <Badge tone="bad">unreachable</Badge>,
					Flows: <Badge tone={in_sync ? "good" : "warn"}>{in_sync ? "in sync" : "not in sync"}</Badge>,
					Lag: `${exact(lag_ms)} ms`,
					"Differing settings": peer && exact(differences.length),
				}}
			/>
		</Card>
	);
}
