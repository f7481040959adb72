// Shows the interfaces of this node, and downloads a packet capture, a backup or a sysdump.
import { nowMs, request } from "../../lib/api";
import type { OwnNode } from "../../lib/api_types";
import { download } from "../../lib/download";
import { useGet } from "../../lib/resource";
import { isAdmin, mayWritePolicy } from "../../lib/session";
import { ActionButton } from "../../ui/form";
import { Badge, Card, Page } from "../../ui/layout";
import { Empty, Loaded } from "../../ui/states";
import { Table } from "../../ui/table";
import { Capture } from "./capture";

async function saveArchive(path: string, name: string, extension: string, headers?: Record<string, string>) {
	const response = await request(path, { method: "POST", headers });
	const archive = await response.blob();
	if (archive.size !== Number(response.headers.get("x-neuwerk-archive-bytes") ?? archive.size))
		throw new Error("The download is incomplete. Try again.");
	download(`neuwerk-${name}-${new Date(nowMs()).toISOString().replace(/[-:]|\.\d+/g, "")}.${extension}`, [archive]);
}

const saveSysdump = () =>
	saveArchive("support/sysdump/node", "sysdump", "tar.gz", { "x-neuwerk-cluster-sysdump-fanout": "1" });

export function Operations() {
	const node = useGet<OwnNode>("node", 5000);
	const interfaces = node.data?.interfaces ?? [];
	return (
		<Page title="Operations" note={node.data && `Node ${node.data.name}`}>
			<Card title="Interfaces" note="They are configured in config.yaml.">
				<Loaded resource={node}>
					{() => (
						<Table
							label="Interfaces"
							rows={interfaces}
							rowKey={(port) => port.name}
							columns={{
								Name: (port) => <strong>{port.name}</strong>,
								Side: (port) => port.side,
								Link: ({ fault }) => (
									<>
										<Badge tone={fault ? "bad" : "good"}>{fault ? "down" : "up"}</Badge> {fault}
									</>
								),
								Addresses: (port) => port.addresses.join(", ") || null,
								Gateway: (port) => port.gateways.join(", ") || null,
								MTU: (port) => port.mtu,
							}}
							empty={<Empty icon="terminal" title="This node has no data ports" />}
						/>
					)}
				</Loaded>
			</Card>
			{isAdmin() && interfaces.length > 0 && <Capture interfaces={interfaces.map((port) => port.name)} />}
			{mayWritePolicy() && (
				<Card
					title="Backup"
					note="It has the policy, accounts and keys, but not config.yaml or the history. A restore also needs the bootstrap token."
					actions={
						<ActionButton action={() => saveArchive("cluster/backup", "backup", "tar")}>Download a backup</ActionButton>
					}
				/>
			)}
			{isAdmin() && (
				<Card
					title="Sysdump"
					note="It has the state and logs of this node, without secrets or the history."
					actions={<ActionButton action={saveSysdump}>Download a sysdump</ActionButton>}
				/>
			)}
		</Page>
	);
}
