// Lists the service accounts.
import { useState } from "preact/hooks";
import type { ServiceAccount } from "../../lib/api_types";
import { useGet } from "../../lib/resource";
import { isAdmin, ROLE_NAMES } from "../../lib/session";
import { withTags } from "../../lib/stale_writes";
import { Badge, Page, Time } from "../../ui/layout";
import { Empty, Loaded } from "../../ui/states";
import { Table } from "../../ui/table";
import { UserName } from "../../ui/user_name";
import { ACCOUNTS_PATH, AccountActions, NewAccount } from "./account_forms";
import { Sessions } from "./sessions";
import { TokenPanel } from "./tokens";

export function Accounts() {
	const accounts = useGet<ServiceAccount[]>(withTags(ACCOUNTS_PATH), 15_000);
	const [opened, setOpened] = useState<ServiceAccount>();
	return (
		<Page
			title="Accounts and tokens"
			note="Service accounts give programs access to the API."
			actions={isAdmin() && <NewAccount />}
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
