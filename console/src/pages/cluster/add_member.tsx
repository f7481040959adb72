// Shows the settings with which a new node joins this cluster.
import { useState } from "preact/hooks";
import { get, withQuery } from "../../lib/api";
import type { MemberConfig } from "../../lib/api_types";
import { Dialog, FormButton } from "../../ui/dialog";
import { Field, type Values } from "../../ui/form";

export function AddMember() {
	const [config, setConfig] = useState("");
	const generate = async (values: Values) =>
		setConfig((await get<MemberConfig>(withQuery("cluster/member-config", values))).lines.join("\n"));
	return (
		<>
			<FormButton title="Add a member" submit="Show settings" onSubmit={generate}>
				<Field label="IP address" hint="The other members reach the new node there." name="address" required />
			</FormButton>
			{config && (
				<Dialog title="Settings for the new member" isPanel onClose={() => setConfig("")}>
					<pre>{config}</pre>
				</Dialog>
			)}
		</>
	);
}
