// Shows the settings with which a new node joins this cluster.
import { useState } from "preact/hooks";
import { get, withQuery } from "../../lib/api";
import type { MemberConfig } from "../../lib/api_types";
import { Dialog, FormButton } from "../../ui/dialog";
import { Checkbox, Field, type Values } from "../../ui/form";

export function AddMember() {
	const [config, setConfig] = useState("");
	const generate = async ({ address, replace }: Values) => {
		const { lines, is_member } = await get<MemberConfig>(withQuery("cluster/member-config", { address }));
		if (is_member && !replace) throw new Error(`A member has the address ${address}. Enter that of the new node.`);
		setConfig(lines.join("\n"));
	};
	return (
		<>
			<FormButton title="Add a member" submit="Show settings" onSubmit={generate}>
				<Field label="IP address" hint="The other members reach the new node there." name="address" required />
				<Checkbox name="replace">The node replaces a member that has this address</Checkbox>
			</FormButton>
			{config && (
				<Dialog title="Settings for the new member" isPanel onClose={() => setConfig("")}>
					<pre>{config}</pre>
				</Dialog>
			)}
		</>
	);
}
