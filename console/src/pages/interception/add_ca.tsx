// Generates or imports the first interception CA, or the next one of a rotation.
import { useId, useRef } from "preact/hooks";
import type { InterceptCaStatus } from "../../lib/api_types";
import { writeIfUnchanged } from "../../lib/stale_writes";
import { ObjectButton } from "../../ui/dialog";
import type { Values } from "../../ui/form";

export const CA_PATH = "settings/tls-intercept-ca";

/** Takes pasted text or a file. */
function PemField({ label, name }: { label: string; name: string }) {
	const id = useId();
	const area = useRef<HTMLTextAreaElement>(null);
	const load = async (file?: File) => {
		const text = await file?.text();
		if (text && area.current) area.current.value = text;
	};
	return (
		<div class="field">
			<label for={id}>{label}</label>
			<textarea
				id={id}
				ref={area}
				name={name}
				rows={5}
				placeholder="-----BEGIN …"
				autocomplete="off"
				spellcheck={false}
				required
			/>
			<input
				type="file"
				aria-label={`${label}: file`}
				onChange={({ currentTarget }) => load(currentTarget.files?.[0])}
			/>
		</div>
	);
}

const slotOf = ({ configured }: InterceptCaStatus) => ({
	path: configured ? `${CA_PATH}/next` : CA_PATH,
	what: configured ? "the next CA" : "a CA",
	effect: configured && <p>This starts a rotation. The active CA keeps signing until you activate the next one.</p>,
});

function importForm(seen: InterceptCaStatus) {
	const { path, what, effect } = slotOf(seen);
	return {
		title: `Import ${what}`,
		submit: "Import",
		onSubmit: (values: Values) => writeIfUnchanged(seen, "PUT", path, values),
		children: (
			<>
				{effect}
				<PemField label="Certificate and its issuers" name="ca_cert_pem" />
				<PemField label="Unencrypted private key" name="ca_key_pem" />
			</>
		),
	};
}

function generateForm(seen: InterceptCaStatus) {
	const { path, what, effect } = slotOf(seen);
	return {
		title: `Generate ${what}`,
		isPrimary: true,
		submit: "Generate",
		onSubmit: () => writeIfUnchanged(seen, "POST", `${path}/generate`),
		children: (
			<>
				<p>The appliance generates a root CA that is valid for ten years.</p>
				{effect}
			</>
		),
	};
}

export const AddCa = ({ status }: { status: InterceptCaStatus }) => (
	<>
		<ObjectButton object={status} form={importForm} />
		<ObjectButton object={status} form={generateForm} />
	</>
);
