// Lists the clients in the history, or shows the one in the URL.
import type { ListedClient } from "../../lib/api_types";
import { exact } from "../../lib/format";
import { useGet } from "../../lib/resource";
import { useParameter, useUrl } from "../../lib/router";
import { type Envelope, PartialNotice } from "../../ui/coverage";
import { Page, Time } from "../../ui/layout";
import { Search } from "../../ui/search";
import { Empty, Loaded } from "../../ui/states";
import { Table } from "../../ui/table";
import { isNetwork } from "../activity/filter";
import { ClientPage } from "./client";

function ClientList() {
	const clients = useGet<Envelope<ListedClient>>("clients", 15_000);
	const search = useParameter("q").trim().toLowerCase();
	const matches = ({ address, label, workload, group }: ListedClient) =>
		`${address} ${label} ${workload} ${group}`.toLowerCase().includes(search);
	return (
		<Page title="Clients" note="These machines were active most recently.">
			<div class="row">
				<Search placeholder="Search by address, label, pod or group" />
			</div>
			<PartialNotice answer={clients.data} />
			<div class="card">
				<Loaded resource={clients}>
					{({ items }) => (
						<Table
							label="Clients"
							rows={items.filter(matches)}
							rowKey={(client) => client.address}
							columns={{
								Address: ({ address }) => (
									<a href={`/clients/${address}`}>
										<strong>{address}</strong>
									</a>
								),
								Name: (client) => client.label || client.workload || null,
								Group: (client) => client.group || null,
								Records: (client) => exact(client.records),
								"Last seen": (client) => <Time at={client.last_ms / 1000} />,
							}}
							empty={
								<Empty icon="client" title="No recent clients">
									{isNetwork(search) && <a href={`/clients/${search}`}>Open {search}</a>}
								</Empty>
							}
						/>
					)}
				</Loaded>
			</div>
		</Page>
	);
}

export function Clients() {
	const [, , address] = useUrl().pathname.split("/");
	return address ? <ClientPage key={address} address={address} /> : <ClientList />;
}
