// Shows the form fields of a single sign-on provider, and converts their values for the API.
import { useState } from "preact/hooks";
import type { SsoProvider } from "../../lib/api_types";
import { Checkbox, Field, Select, type Values } from "../../ui/form";

export const KINDS: Values = { "generic-oidc": "OpenID Connect", google: "Google", github: "GitHub" };
const GROUP_LISTS = {
	admin_groups: "Administrator groups",
	readonly_groups: "Read-only groups",
	cluster_view_groups: "Groups that see Cluster Info",
};
const OTHER_LISTS = {
	admin_email_domains: "Administrator domains",
	readonly_email_domains: "Read-only domains",
	admin_subjects: "Administrator subjects",
	readonly_subjects: "Read-only subjects",
	allowed_email_domains: "Only these domains",
	scopes: "Scopes",
};
const SWITCHES = {
	logout_at_provider: "Also log out at the provider",
	trust_unverified_email: "Trust addresses that the provider has not verified",
};
const OTHER_USERS = {
	refused: "Cannot log in",
	monitor: "See no data about clients",
	readonly: "Are read-only",
	admin: "Are administrators",
};
const SECRET_METHODS = {
	auto: "Automatically",
	client_secret_basic: "By HTTP Basic",
	client_secret_post: "In the request body",
};

const storedValue = (provider: SsoProvider | undefined, name: string) => provider?.[name as keyof SsoProvider];
const textOf = (value: unknown) => (Array.isArray(value) ? value.join(", ") : String(value ?? ""));

/** Converts the given fields only, so that the others keep their stored value or their default. */
export function changesOf({ others, ...values }: Values) {
	const changes: Record<string, unknown> = {};
	for (const [name, text] of Object.entries(values)) {
		if (name === "enabled" || name in SWITCHES) {
			changes[name] = Boolean(text);
			continue;
		}
		const isList = name in GROUP_LISTS || name in OTHER_LISTS;
		// An LDAP name contains commas, so only a comma with a space separates such names.
		changes[name] = isList ? text.split(text.includes("=") ? /,\s+/ : /\s*,\s*/).filter(Boolean) : text;
	}
	if (others) changes.require_role_mapping = others === "refused";
	if (others && others !== "refused") {
		changes.default_role = others === "admin" ? "admin" : "readonly";
		changes.default_role_reads_clients = others !== "monitor";
	}
	return changes;
}

/** A new provider gets the filled fields, and is disabled unless its checkbox is set. */
export const newProviderOf = (values: Values) =>
	changesOf({ enabled: "", ...Object.fromEntries(Object.entries(values).filter(([, text]) => text)) });

function OtherUsers({ provider }: { provider?: SsoProvider }) {
	const isUnset = provider?.require_role_mapping === null;
	const isMonitor = provider?.default_role === "readonly" && !provider.default_role_reads_clients;
	const role = isMonitor ? "monitor" : textOf(provider?.default_role);
	const chosen = provider?.require_role_mapping === false ? role : "refused";
	return (
		<Select
			label="Users without a matching role"
			name="others"
			options={isUnset ? { "": "Keep the default", ...OTHER_USERS } : OTHER_USERS}
			initial={isUnset ? "" : chosen}
		/>
	);
}

export function ProviderFields({ provider }: { provider?: SsoProvider }) {
	const [kind, setKind] = useState<string>(provider?.kind ?? "generic-oidc");
	const bind = (name: string) => ({ name, defaultValue: textOf(storedValue(provider, name)) });
	const lists = (labels: Values) => (
		<div class="grid pair">
			{Object.entries(labels).map(([name, label]) => (
				<Field key={name} label={label} placeholder="first, second" {...bind(name)} />
			))}
		</div>
	);
	return (
		<>
			<div class="grid pair">
				{!provider && <Select label="Type" name="kind" options={KINDS} onChange={setKind} />}
				<Field label="Name" required {...bind("name")} />
			</div>
			{kind !== "google" && (
				<Field
					label={kind === "github" ? "Enterprise Server URL (optional)" : "Issuer URL"}
					type="url"
					required={kind !== "github" && !provider}
					placeholder="https://login.example.com"
					{...bind("issuer_url")}
				/>
			)}
			<div class="grid pair">
				<Field label="Client ID" required {...bind("client_id")} />
				<Field
					label="Client secret"
					name="client_secret"
					type="password"
					autocomplete="new-password"
					required={!provider}
					placeholder={provider && "unchanged"}
				/>
			</div>
			{lists(GROUP_LISTS)}
			<OtherUsers provider={provider} />
			<Checkbox name="enabled" initial={provider?.enabled ?? true}>
				Enabled
			</Checkbox>
			{provider?.enabled && <p class="muted small">Disabling a provider ends the sessions of its users.</p>}
			<details>
				<summary>Domains, subjects and protocol options</summary>
				<div class="stack">
					{lists(OTHER_LISTS)}
					<Field label="Groups claim" {...bind("groups_claim")} />
					<Select
						label="Send the secret"
						name="token_endpoint_auth_method"
						options={SECRET_METHODS}
						initial={textOf(provider?.token_endpoint_auth_method) || "auto"}
					/>
					<label class="field">
						CA certificate of the provider (PEM)
						<textarea rows={3} {...bind("ca_cert_pem")} />
					</label>
					{Object.entries(SWITCHES).map(([name, label]) => (
						<Checkbox key={name} name={name} initial={storedValue(provider, name) === true}>
							{label}
						</Checkbox>
					))}
				</div>
			</details>
		</>
	);
}
