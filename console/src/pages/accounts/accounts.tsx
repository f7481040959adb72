// Lists, creates, edits and disables service accounts.
import { useState } from "preact/hooks";
import { write } from "../../lib/api";
import type { ServiceAccount } from "../../lib/api_types";
import { useGet } from "../../lib/resource";
import { isAdmin, ROLE_NAMES } from "../../lib/session";
import { FormButton } from "../../ui/dialog";
import { Checkbox, Field, Select } from "../../ui/form";
import { Badge, Page, Time } from "../../ui/layout";
import { Empty, Loaded, toastWarnings } from "../../ui/states";
import { Table } from "../../ui/table";
import { UserName } from "../../ui/user_name";
import { Sessions } from "./sessions";
import { TokenPanel } from "./tokens";

const AccountFields = ({ account }: { account?: ServiceAccount }) => (
	<>
		<Field label="Name" name="name" defaultValue={account?.name} required />
		<Field label="Description" name="description" defaultValue={account?.description ?? ""} />
		<Select label="Role" name="role" options={ROLE_NAMES} initial={account?.role ?? "monitor"} />
	</>
);

function AccountActions({ account }: { account: ServiceAccount }) {
	const path = `service-accounts/${account.id}`;
	return (
		<>
			<FormButton
				label="Edit"
				title={`Edit ${account.name}`}
				submit="Save"
				onSubmit={(values) => write("PUT", path, values)}
			>
				<AccountFields account={account} />
			</FormButton>
			<FormButton
				label="Disable"
				title={`Disable ${account.name}`}
				submit="Disable"
				isDangerous
				onSubmit={async ({ created }) => toastWarnings(await write("DELETE", `${path}?revoke_created=${!!created}`))}
			>
				<p>This revokes all tokens of the account. It cannot be undone.</p>
				<Checkbox name="created">Also revoke the tokens that were created with them</Checkbox>
			</FormButton>
		</>
	);
}

export function Accounts() {
	const accounts = useGet<ServiceAccount[]>("service-accounts", 15_000);
	const [opened, setOpened] = useState<ServiceAccount>();
	const create = (
		<FormButton
			title="New account"
			isPrimary
			submit="Create"
			onSubmit={(values) => write("POST", "service-accounts", values)}
		>
			<AccountFields />
		</FormButton>
	);
	return (
		<Page
			title="Accounts and tokens"
			note="Service accounts give programs access to the API."
			actions={isAdmin() && create}
		>
			<div class="card">
				<Loaded resource={accounts}>
					{(rows) => (
						<Table
							label="Service accounts"
							rows={rows.toReversed()}
							rowKey={(account) => account.id}
							columns={{
								Name: (account) => (
									<>
										<strong>{account.name}</strong>
										<p class="muted small">{account.description}</p>
									</>
								),
								Role: (account) => ROLE_NAMES[account.role],
								Status: ({ status }) => <Badge tone={status === "active" ? "good" : undefined}>{status}</Badge>,
								Created: (account) => (
									<>
										<Time at={account.created_at} /> by <UserName subject={account.created_by} />
									</>
								),
							}}
							actions={(account) => (
								<>
									<button type="button" onClick={() => setOpened(account)}>
										Tokens
									</button>
									{isAdmin() && account.status === "active" && <AccountActions account={account} />}
								</>
							)}
							empty={
								<Empty icon="key" title="No service accounts">
									Give each program its own account, so that you can revoke its tokens separately.
								</Empty>
							}
						/>
					)}
				</Loaded>
			</div>
			{isAdmin() && <Sessions />}
			{opened && <TokenPanel account={opened} onClose={() => setOpened(undefined)} />}
		</Page>
	);
}
