// Shows the data planes and the rollout of a control plane, and a data plane's connection to its control plane.
import { write } from "../../lib/api";
import type { DataPlane, DataPlaneStatus, DeliveryProgress, Rollout } from "../../lib/api_types";
import { exact, plural } from "../../lib/format";
import { useGet } from "../../lib/resource";
import { isAdmin } from "../../lib/session";
import { FormButton } from "../../ui/dialog";
import { Badge, Card, Properties, Time, type Tone } from "../../ui/layout";
import { Headline, Loaded, Notice, Warnings } from "../../ui/states";
import { Table } from "../../ui/table";

const TONES: Record<string, Tone> = { applied: "good", held: "info", pending: "warn" };

function RolloutNotice({ stage, stages, percent, waiting, blocked }: Rollout) {
	const actions = (
		<>
			{blocked && (
				<FormButton title="Promote" submit="Promote" onSubmit={() => write("POST", "config/promote")}>
					<p>The rollout continues, although no traffic has tested this stage.</p>
				</FormButton>
			)}
			<FormButton title="Roll back" submit="Roll back" isDangerous onSubmit={() => write("POST", "config/rollback")}>
				<p>The previous policy is sent to all data planes.</p>
			</FormButton>
		</>
	);
	return (
		<Notice tone={blocked ? "warn" : "info"} actions={isAdmin() && actions}>
			<strong>
				Rollout, stage {stage} of {stages} ({percent ? `${percent} %` : "canaries"})
			</strong>{" "}
			{waiting}
		</Notice>
	);
}

const progressOf = ({ version, rollout, nodes, incomplete, warnings = [] }: DeliveryProgress) => (
	<>
		{rollout && <RolloutNotice {...rollout} />}
		<Warnings texts={[incomplete, ...(nodes.total ? warnings : [])]} />
		{nodes.total ? (
			<label>
				Revision {version} is applied on {exact(nodes.applied)} of {plural(nodes.total, "data plane")}.
				<progress value={nodes.applied} max={nodes.total} />
			</label>
		) : (
			<p class="muted">No data plane has connected to this cluster.</p>
		)}
	</>
);

/** Data planes that lack the policy come first. */
const tableOf = (nodes: DataPlane[]) => (
	<Table
		label="Data planes"
		rows={nodes.toSorted((a, b) => Number(a.delivery === "applied") - Number(b.delivery === "applied"))}
		rowKey={(node) => node.node_id}
		columns={{
			"Data plane": (node) => (
				<>
					<strong>{node.hostname}</strong>
					<p class="muted small">{[node.node_id, node.instance_id].filter(Boolean).join(" on ")}</p>
				</>
			),
			State: (node) => (
				<>
					<Badge tone={TONES[node.delivery] ?? "bad"}>{node.delivery}</Badge>{" "}
					{node.draining && <Badge tone="warn">drained</Badge>} {node.revoked && <Badge tone="bad">revoked</Badge>}
				</>
			),
			Revision: (node) => (node.status === "stale" ? `unknown (last ${node.config_version})` : node.config_version),
			Version: (node) => node.version,
			Heartbeat: (node) => <Time at={node.last_heartbeat} />,
			Notes: ({ why, warnings = [] }) =>
				[why, ...warnings.map((warning) => warning.message)].filter(Boolean).join("; ") || null,
		}}
	/>
);

export function DataPlanes() {
	const progress = useGet<DeliveryProgress>("config/progress", 3000);
	const hasNodes = Boolean(progress.data?.nodes.total);
	const nodes = useGet<DataPlane[]>(hasNodes ? "/cluster/nodes" : null, 5000);
	return (
		<Card title="Data planes">
			<Loaded resource={progress}>{progressOf}</Loaded>
			{hasNodes && <Loaded resource={nodes}>{tableOf}</Loaded>}
		</Card>
	);
}

export const ControlPlaneLink = () => (
	<Card title="Control plane">
		<Loaded resource={useGet<DataPlaneStatus>("/cluster/status", 2000)}>
			{(link) => (
				<>
					<Headline tone={link.connected ? "good" : "warn"} title={link.connected ? "Connected" : "Not connected"}>
						This node is a data plane.
					</Headline>
					<Properties
						entries={{
							Address: link.cp_address,
							"Policy revision": link.has_config ? link.config_version : "none",
							"Connection error": link.last_error,
							"Policy error": link.last_reload_error,
						}}
					/>
				</>
			)}
		</Loaded>
	</Card>
);
