// Creates, edits and disables a service account.
import { useState } from "preact/hooks";
import { get, write } from "../../lib/api";
import type { ServiceAccount, ServiceAccountToken } from "../../lib/api_types";
import { useGet } from "../../lib/resource";
import { ROLE_NAMES } from "../../lib/session";
import { baseForChanges, writeIfUnchanged } from "../../lib/stale_writes";
import { FormButton, ObjectButton } from "../../ui/dialog";
import { Checkbox, Field, Select, type Values } from "../../ui/form";
import { Loaded, Notice, toastWarnings } from "../../ui/states";
import { CreatedTokens, tokenNames, useAffectedTokens } from "./affected_tokens";
import { rolesUpTo, statusOf } from "./tokens";

export const ACCOUNTS_PATH = "service-accounts";

/** The API accepts a name twice, so that Terraform can create a replacement before it removes an account. */
async function refuseTakenName(name?: string) {
	if ((await get<ServiceAccount[]>(ACCOUNTS_PATH)).some((each) => each.name === name && each.status === "active"))
		throw new Error(`An active account is named ${name}. Choose another name.`);
}

function RoleEffect({ account, role }: { account: ServiceAccount; role: string }) {
	const [before, after] = [rolesUpTo(account.role), rolesUpTo(role)];
	const effect = (all: ServiceAccountToken[]) => {
		const tokens = all.filter(
			(token) => ["active", "suspended"].includes(statusOf(token)) && token.role in before !== token.role in after,
		);
		if (!tokens.length) return null;
		return (
			<Notice tone="warn">
				{role in before
					? `This suspends ${tokenNames(tokens)}. A token is refused while its role exceeds that of the account.`
					: `This ends the suspension of ${tokenNames(tokens)}. To prevent that, revoke a token first.`}
			</Notice>
		);
	};
	return <Loaded resource={useGet<ServiceAccountToken[]>(`${ACCOUNTS_PATH}/${account.id}/tokens`)}>{effect}</Loaded>;
}

function AccountFields({ account }: { account?: ServiceAccount }) {
	const [role, setRole] = useState<string>(account?.role ?? "monitor");
	return (
		<>
			<Field label="Name" name="name" defaultValue={account?.name} required />
			<Field label="Description" name="description" defaultValue={account?.description ?? ""} />
			<Select label="Role" name="role" options={ROLE_NAMES} initial={role} onChange={setRole} />
			{account && role !== account.role && <RoleEffect account={account} role={role} />}
		</>
	);
}

async function create(values: Values) {
	await refuseTakenName(values.name);
	toastWarnings(await write("POST", ACCOUNTS_PATH, values));
}

export const NewAccount = () => (
	<FormButton title="New account" isPrimary submit="Create" onSubmit={create}>
		<AccountFields />
	</FormButton>
);

async function save(seen: ServiceAccount, changes: Values) {
	const now = await baseForChanges(ACCOUNTS_PATH, "id", seen, changes);
	const { name, description, role } = { ...now, ...changes };
	if (name !== now.name) await refuseTakenName(name);
	toastWarnings(await writeIfUnchanged(now, "PUT", `${ACCOUNTS_PATH}/${seen.id}`, { name, description, role }));
}

function DisableEffect({ id }: { id: string }) {
	const affected = useAffectedTokens(id);
	return (
		<>
			<p>
				This revokes {affected.data ? tokenNames(affected.data.own) : "all tokens of the account"}. It cannot be undone.
			</p>
			<Checkbox name="created">Also revoke the tokens that were created with them</Checkbox>
			<CreatedTokens affected={affected} />
		</>
	);
}

export const AccountActions = ({ account }: { account: ServiceAccount }) => (
	<>
		<ObjectButton
			object={account}
			form={(seen) => ({
				label: "Edit",
				title: `Edit ${seen.name}`,
				submit: "Save",
				onSubmit: (_, changes) => save(seen, changes),
				children: <AccountFields account={seen} />,
			})}
		/>
		<ObjectButton
			object={account}
			form={(seen) => ({
				label: "Disable",
				title: `Disable ${seen.name}`,
				submit: "Disable",
				isDangerous: true,
				onSubmit: ({ created }) =>
					writeIfUnchanged(seen, "DELETE", `${ACCOUNTS_PATH}/${seen.id}?revoke_created=${!!created}`).then(
						toastWarnings,
					),
				children: <DisableEffect id={seen.id} />,
			})}
		/>
	</>
);
