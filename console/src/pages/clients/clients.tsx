// Lists the clients in the history, or shows the one in the URL.
import { useEffect } from "preact/hooks";
import { withQuery } from "../../lib/api";
import type { ListedClient, ClientList as Listing } from "../../lib/api_types";
import { exact } from "../../lib/format";
import { useGet } from "../../lib/resource";
import { navigate, useParameter, useUrl } from "../../lib/router";
import { PartialNotice } from "../../ui/coverage";
import { Page, Time } from "../../ui/layout";
import { Search } from "../../ui/search";
import { Empty, Loaded, Notice } from "../../ui/states";
import { Table } from "../../ui/table";
import { isInNetwork, isNetwork } from "../activity/filter";
import { ClientPage } from "./client";

const isRange = (text: string) => text.includes("/") && isNetwork(text);

/** The history also has the clients that the list leaves out. */
const NoClients = ({ search }: { search: string }) => (
	<Empty icon="client" title={search ? "No recent client matches" : "No recent clients"}>
		{isRange(search) ? (
			<a href={withQuery("/activity/history", { q: `client=${search}` })}>Search the history for {search}</a>
		) : (
			isNetwork(search) && <a href={`/clients/${search}`}>Open {search}</a>
		)}
	</Empty>
);

function ClientList() {
	const clients = useGet<Listing>("clients", 15_000);
	const search = useParameter("q").trim().toLowerCase();
	const isInRange = isRange(search) && isInNetwork(search);
	const matches = ({ address, label, workload, group }: ListedClient) =>
		isInRange ? isInRange(address) : `${address} ${label} ${workload} ${group}`.toLowerCase().includes(search);
	return (
		<Page title="Clients" note="These machines were active most recently.">
			<div class="row">
				<Search placeholder="Search by address, network, label, pod or group" />
			</div>
			<PartialNotice answer={clients.data} />
			{clients.data?.items_complete === false && (
				<Notice tone="info">
					Only the {exact(clients.data.items.length)} most recent clients were loaded. Enter the whole address of
					another one to open it.
				</Notice>
			)}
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
							empty={<NoClients search={search} />}
						/>
					)}
				</Loaded>
			</div>
		</Page>
	);
}

export function Clients() {
	const [, , address, length] = useUrl().pathname.split("/");
	useEffect(() => {
		if (length) navigate(withQuery("/clients", { q: `${address}/${length}` }), "replaceState");
	}, [address, length]);
	if (length) return null;
	return address ? <ClientPage key={address} address={address} /> : <ClientList />;
}
