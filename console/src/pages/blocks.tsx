// Lists, adds and removes temporary blocks of addresses.
import { write } from "../lib/api";
import type { Block, EmittedEvent } from "../lib/api_types";
import { useGet } from "../lib/resource";
import { isAdmin } from "../lib/session";
import { FormButton } from "../ui/dialog";
import { Field, Select, type Values } from "../ui/form";
import { Page, Time } from "../ui/layout";
import { Empty, Loaded, toast } from "../ui/states";
import { Table } from "../ui/table";
import { UserName } from "../ui/user_name";

const DURATIONS = { "15m": "15 minutes", "1h": "1 hour", "8h": "8 hours", "24h": "24 hours" };
const SCOPES = { node: "on this node", cluster: "in the cluster", fabric: "in the fabric" };

async function emit(verb: "block" | "unblock", event: Values) {
	const response = await write("POST", "events", { topic: `${verb}.ip`, ...event });
	const { subject, scope, warnings = [], other_addresses }: EmittedEvent = await response.json();
	if (other_addresses?.length)
		warnings.push(`Not blocked, despite the same MAC address: ${other_addresses.join(", ")}.`);
	toast([`${subject} is ${verb}ed ${SCOPES[scope]}.`, ...warnings].join("\n"), warnings.length ? "warn" : "good");
}

export const BlockButton = ({ title, address, onDone }: { title: string; address?: string; onDone?(): void }) => (
	<FormButton
		title={title}
		isPrimary={!address}
		submit="Block"
		isDangerous
		onSubmit={(values) => emit("block", values).then(onDone)}
	>
		<Field
			label="Address or network"
			name="subject"
			defaultValue={address}
			placeholder="198.51.100.0/24"
			required
			hint="Established connections end immediately."
		/>
		<Select label="Duration" name="ttl" options={DURATIONS} initial="1h" />
		<Field label="Reason" name="payload" />
	</FormButton>
);

const unblockButton = ({ network }: Block) => (
	<FormButton
		label="Unblock"
		title={`Unblock ${network}`}
		submit="Unblock"
		onSubmit={() => emit("unblock", { subject: network })}
	>
		<p>The policy will decide about this traffic again.</p>
	</FormButton>
);

export function Blocks() {
	const blocks = useGet<Block[]>("blocks", 3000);
	return (
		<Page
			title="Blocks"
			note="A block drops all traffic to and from an address, whatever the policy says."
			actions={isAdmin() && <BlockButton title="Block an address" />}
		>
			<div class="card">
				<Loaded resource={blocks}>
					{(rows) => (
						<Table
							label="Blocks"
							rows={rows}
							rowKey={(block) => block.network}
							actions={isAdmin() && unblockButton}
							columns={{
								Network: (block) => <strong>{block.network}</strong>,
								"Also covers": (block) => block.also_covers?.join(", ") || null,
								Reason: (block) => block.reason || null,
								Author: (block) => <UserName subject={block.by} />,
								Exempt: (block) => block.exempt.join(", ") || null,
								Ends: (block) => <Time at={block.until} />,
							}}
							empty={
								<Empty icon="block" title="Nothing is blocked">
									Use a block during an incident. It ends automatically after at most 24 hours.
								</Empty>
							}
						/>
					)}
				</Loaded>
			</div>
		</Page>
	);
}
