// Lists, adds, tests, edits and removes single sign-on providers.
import { post, write } from "../../lib/api";
import type { SsoChoice, SsoProvider, SsoProviderTest } from "../../lib/api_types";
import { useGet } from "../../lib/resource";
import { isAdmin } from "../../lib/session";
import { baseForChanges, withTags, writeIfUnchanged } from "../../lib/stale_writes";
import { FormButton, ObjectButton } from "../../ui/dialog";
import { ActionButton } from "../../ui/form";
import { Badge, Card } from "../../ui/layout";
import { Empty, Loaded, toast, toastWarnings } from "../../ui/states";
import { Table } from "../../ui/table";
import { changesOf, KINDS, newProviderOf, ProviderFields } from "./sso_fields";

const PATH = "settings/sso/providers";

async function save(seen: SsoProvider, changes: object) {
	const now = await baseForChanges(PATH, "id", seen, changes);
	toastWarnings(await writeIfUnchanged(now, "PUT", `${PATH}/${seen.id}`, changes));
}

function providerActions(provider: SsoProvider) {
	const path = `${PATH}/${provider.id}`;
	const test = async () => {
		const { ok, details } = await post<SsoProviderTest>(`${path}/test`, undefined);
		toast(`${provider.name}: ${details}`, ok ? "good" : "bad");
	};
	return (
		<>
			<ActionButton action={test}>Test</ActionButton>
			<ObjectButton
				object={provider}
				form={(seen) => ({
					label: "Edit",
					title: `Edit ${seen.name}`,
					submit: "Save",
					onSubmit: (_, touched) => save(seen, changesOf(touched)),
					children: <ProviderFields provider={seen} />,
				})}
			/>
			<ObjectButton
				object={provider}
				form={(seen) => ({
					label: "Remove",
					title: `Remove ${seen.name}`,
					submit: "Remove",
					isDangerous: true,
					onSubmit: () => writeIfUnchanged(seen, "DELETE", path).then(toastWarnings),
					children: (
						<p>
							Users can no longer log in with this provider, and their sessions end. Tokens that they created stay
							valid, and are listed afterwards.
						</p>
					),
				})}
			/>
		</>
	);
}

export function SsoProviders() {
	const providers = useGet<SsoProvider[]>(withTags(PATH), 15_000);
	const offered = useGet<SsoChoice[]>("auth/sso/providers", 15_000);
	const add = (
		<FormButton
			title="Add a provider"
			isPrimary
			submit="Add"
			onSubmit={(values) => write("POST", PATH, newProviderOf(values)).then(toastWarnings)}
		>
			<ProviderFields />
		</FormButton>
	);
	return (
		<Card
			title="Single sign-on"
			note="After you add a provider, register its redirect URI there."
			actions={isAdmin() && add}
		>
			<Loaded resource={providers}>
				{(rows) => (
					<Table
						label="Providers"
						rows={rows}
						rowKey={(provider) => provider.id}
						actions={isAdmin() && providerActions}
						columns={{
							Name: ({ name, kind }) => (
								<>
									<strong>{name}</strong>
									<p class="muted small">{KINDS[kind]}</p>
								</>
							),
							Status: ({ enabled }) => (
								<Badge tone={enabled ? "good" : undefined}>{enabled ? "enabled" : "disabled"}</Badge>
							),
							"Redirect URI": ({ id }) => (
								<code>{offered.data?.find((each) => each.id === id)?.redirect_uri ?? "–"}</code>
							),
						}}
						empty={
							<Empty icon="key" title="No providers">
								Users can log in with OpenID Connect, Google or GitHub.
							</Empty>
						}
					/>
				)}
			</Loaded>
		</Card>
	);
}
