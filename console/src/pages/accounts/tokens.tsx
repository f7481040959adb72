// Lists, creates and revokes the tokens of one service account.
import { useState } from "preact/hooks";
import { nowMs, write } from "../../lib/api";
import type { ServiceAccount, ServiceAccountToken } from "../../lib/api_types";
import { useGet } from "../../lib/resource";
import { isAdmin, ROLE_NAMES } from "../../lib/session";
import { Dialog, FormButton } from "../../ui/dialog";
import { ActionButton, Checkbox, Field, Select, type Values } from "../../ui/form";
import { Badge, Time } from "../../ui/layout";
import { Empty, Loaded, Notice, toastWarnings } from "../../ui/states";
import { Table } from "../../ui/table";
import { CreatedTokens, useAffectedTokens } from "./affected_tokens";

const LIFETIMES = { "1d": "1 day", "30d": "30 days", "90d": "90 days", "365d": "1 year", "": "Unlimited" };
const STATUS_TONES = { active: "good", suspended: "warn", expired: undefined, revoked: undefined } as const;

export const statusOf = ({ status, expires_at }: ServiceAccountToken) =>
	status !== "revoked" && expires_at && Date.parse(expires_at) < nowMs() ? "expired" : status;

export const rolesUpTo = (highest: string): Values =>
	Object.fromEntries(Object.entries(ROLE_NAMES).slice(0, Object.keys(ROLE_NAMES).indexOf(highest) + 1));

const statusCell = (token: ServiceAccountToken) => (
	<>
		<Badge tone={STATUS_TONES[statusOf(token)]}>{statusOf(token)}</Badge>
		{statusOf(token) === "suspended" && <p class="muted small">Refused while its role exceeds that of the account</p>}
	</>
);

const RevokeEffect = ({ token }: { token: ServiceAccountToken }) => (
	<>
		<p>Programs that use this token lose their access immediately.</p>
		<Checkbox name="created">Also revoke the tokens that were created with it</Checkbox>
		<CreatedTokens affected={useAffectedTokens(token.service_account_id, token.id)} />
	</>
);

function NewSecret({ secret, onClose }: { secret: string; onClose(): void }) {
	const [isCopied, setCopied] = useState(false);
	const copy = () => navigator.clipboard.writeText(secret).then(() => setCopied(true));
	return (
		<Dialog title="The new token" onClose={onClose}>
			<Notice
				tone="good"
				actions={isSecureContext && <ActionButton action={copy}>{isCopied ? "Copied" : "Copy"}</ActionButton>}
			>
				Copy the token now. It is shown only once.
			</Notice>
			<pre>{secret}</pre>
		</Dialog>
	);
}

export function TokenPanel({ account, onClose }: { account: ServiceAccount; onClose(): void }) {
	const path = `service-accounts/${account.id}/tokens`;
	const tokens = useGet<ServiceAccountToken[]>(path, 15_000);
	const [secret, setSecret] = useState("");
	const mint = async ({ ttl, ...values }: Values) => {
		const response = await write("POST", path, { ...values, ...(ttl ? { ttl } : { eternal: true }) });
		setSecret((await response.json()).token);
	};
	const revokeButton = (token: ServiceAccountToken) =>
		["active", "suspended"].includes(statusOf(token)) && (
			<FormButton
				label="Revoke"
				title={`Revoke ${token.name ?? "the token"}`}
				submit="Revoke"
				isDangerous
				onSubmit={async ({ created }) =>
					toastWarnings(await write("DELETE", `${path}/${token.id}?revoke_created=${!!created}`))
				}
			>
				<RevokeEffect token={token} />
			</FormButton>
		);
	return (
		<Dialog title={`Tokens of ${account.name}`} isPanel onClose={onClose}>
			{secret && <NewSecret key={secret} secret={secret} onClose={() => setSecret("")} />}
			<Loaded resource={tokens}>
				{(rows) => (
					<Table
						label="Tokens"
						rows={rows.toReversed()}
						rowKey={(token) => token.id}
						actions={isAdmin() && revokeButton}
						columns={{
							Name: (token) => token.name,
							Role: (token) => ROLE_NAMES[token.role],
							Status: statusCell,
							Expires: (token) => <Time at={token.expires_at} />,
							"Last used": (token) => <Time at={token.last_used_at} />,
						}}
						empty={
							<Empty icon="key" title="No tokens">
								The account needs a token to use the API.
							</Empty>
						}
					/>
				)}
			</Loaded>
			{isAdmin() && account.status === "active" && (
				<div class="row end">
					<FormButton title="New token" isPrimary submit="Create" onSubmit={mint}>
						<Field label="Name" name="name" required />
						<Select label="Lifetime" name="ttl" options={LIFETIMES} initial="90d" />
						{account.role !== "monitor" && (
							<Select label="Role" name="role" options={rolesUpTo(account.role)} initial={account.role} />
						)}
					</FormButton>
				</div>
			)}
		</Dialog>
	);
}
