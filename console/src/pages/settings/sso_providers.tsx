// Lists, adds, tests, edits and removes single sign-on providers.
import { post, write } from "../../lib/api";
import type { SsoChoice, SsoProvider, SsoProviderTest } from "../../lib/api_types";
import { useGet } from "../../lib/resource";
import { isAdmin } from "../../lib/session";
import { FormButton } from "../../ui/dialog";
import { ActionButton } from "../../ui/form";
import { Badge, Card } from "../../ui/layout";
import { Empty, Loaded, toast, toastWarnings } from "../../ui/states";
import { Table } from "../../ui/table";
import { changesOf, KINDS, ProviderFields } from "./sso_fields";

const PATH = "settings/sso/providers";

function providerActions(provider: SsoProvider) {
	const path = `${PATH}/${provider.id}`;
	const test = async () => {
		const { ok, details } = await post<SsoProviderTest>(`${path}/test`, undefined);
		toast(`${provider.name}: ${details}`, ok ? "good" : "bad");
	};
	return (
		<>
			<ActionButton action={test}>Test</ActionButton>
			<FormButton
				label="Edit"
				title={`Edit ${provider.name}`}
				submit="Save"
				onSubmit={(values) => write("PUT", path, changesOf(values, provider)).then(toastWarnings)}
			>
				<ProviderFields provider={provider} />
			</FormButton>
			<FormButton
				label="Remove"
				title={`Remove ${provider.name}`}
				submit="Remove"
				isDangerous
				onSubmit={() => write("DELETE", path).then(toastWarnings)}
			>
				<p>
					Users can no longer log in with this provider, and their sessions end. Tokens that they created stay valid,
					and are listed afterwards.
				</p>
			</FormButton>
		</>
	);
}

export function SsoProviders() {
	const providers = useGet<SsoProvider[]>(PATH, 15_000);
	const offered = useGet<SsoChoice[]>("auth/sso/providers", 15_000);
	const add = (
		<FormButton
			title="Add a provider"
			isPrimary
			submit="Add"
			onSubmit={(values) => write("POST", PATH, changesOf(values)).then(toastWarnings)}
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
