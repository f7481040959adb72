// Generates or imports the first interception CA, or the next one of a rotation.
import { useId, useRef } from "preact/hooks";
import { write } from "../../lib/api";
import { FormButton } from "../../ui/dialog";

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

export function AddCa({ isNext }: { isNext: boolean }) {
	const path = isNext ? `${CA_PATH}/next` : CA_PATH;
	const what = isNext ? "the next CA" : "a CA";
	const effect = isNext && <p>This starts a rotation. The active CA keeps signing until you activate the next one.</p>;
	return (
		<>
			<FormButton title={`Import ${what}`} submit="Import" onSubmit={(values) => write("PUT", path, values)}>
				{effect}
				<PemField label="Certificate and its issuers" name="ca_cert_pem" />
				<PemField label="Unencrypted private key" name="ca_key_pem" />
			</FormButton>
			<FormButton
				title={`Generate ${what}`}
				isPrimary
				submit="Generate"
				onSubmit={() => write("POST", `${path}/generate`)}
			>
				<p>The appliance generates a root CA that is valid for ten years.</p>
				{effect}
			</FormButton>
		</>
	);
}
