// Shows this node's view of its cluster. The node answers without a leader, and the last answer outlasts an error.
import type { FabricInfo, ClusterInfo as RaftInfo } from "../../lib/api_types";
import { useGet } from "../../lib/resource";
import { mayViewCluster, nodeRole } from "../../lib/session";
import { Page } from "../../ui/layout";
import { Empty, Loaded, Warnings } from "../../ui/states";
import { AddMember } from "./add_member";
import { ControlPlaneLink, DataPlanes } from "./data_planes";
import { FabricCard, FabricHealth } from "./fabric";
import { Leaderless } from "./leaderless";
import { PairCard } from "./pair";
import { Raft, RaftHealth } from "./raft";

type Info = RaftInfo | FabricInfo;
const isRaft = (info: Info): info is RaftInfo => info.nodes?.length > 0;

/** A warning has the id of a member, which the commands take. The tables have its name. */
const withNames = (warning: string, info: Info) =>
	(isRaft(info) ? info.nodes : []).reduce(
		(text, { uuid, name }) => (name ? text.replace(`node ${uuid}`, () => `${name}, node ${uuid}`) : text),
		warning,
	);

const sections = (info: Info) => (
	<>
		{info.pair && <PairCard {...info.pair} />}
		{isRaft(info) && <Raft info={info} />}
		{info.records && <Leaderless {...info.records} />}
		<Warnings texts={info.warnings?.map((warning) => withNames(warning, info))} />
		{info.fabrics?.map((fabric) => (
			<FabricCard key={fabric.name} {...fabric} />
		))}
		{isRaft(info) && <DataPlanes />}
	</>
);

function Content() {
	const role = nodeRole.value;
	const info = useGet<Info>(mayViewCluster() && role && role !== "standalone" ? "cluster/info" : null, 1000);
	if (!mayViewCluster())
		return (
			<Empty icon="key" title="No permission">
				This page needs the role admin or cluster.view.
			</Empty>
		);
	if (role === "standalone")
		return (
			<Empty icon="cluster" title="This node is standalone">
				It is not a member of a cluster.
			</Empty>
		);
	// A data plane has cluster information only if it is in a fabric.
	if (role === "data-plane")
		return (
			<>
				<ControlPlaneLink />
				{info.data && <Loaded resource={info}>{sections}</Loaded>}
			</>
		);
	return <Loaded resource={info}>{sections}</Loaded>;
}

/** Sums up the cluster for the overview. */
export const ClusterSummary = () => (
	<div class="card">
		<Loaded resource={useGet<Info>("cluster/info", 5000)}>
			{(info) => (isRaft(info) ? <RaftHealth {...info} /> : <FabricHealth fabrics={info.fabrics ?? []} />)}
		</Loaded>
	</div>
);

const takesMembers = () => mayViewCluster() && nodeRole.value !== "standalone" && nodeRole.value !== "data-plane";

export const ClusterInfo = () => (
	<Page title="Cluster Info" actions={takesMembers() && <AddMember />}>
		<Content />
	</Page>
);
