// Lists the feeds with their state. The URL parameter `name` opens one of them.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { CatalogueEntry, Feed } from "../../lib/api_types";
import { capitalised, duration, exact } from "../../lib/format";
import { useGet } from "../../lib/resource";
import { setParameters, useParameter } from "../../lib/router";
import { mayWritePolicy } from "../../lib/session";
import { withTags } from "../../lib/stale_writes";
import { Icon } from "../../ui/icon";
import { Badge, Page } from "../../ui/layout";
import { Empty, Loaded, Notice } from "../../ui/states";
import { Table } from "../../ui/table";
import { Severity } from "../threats/severity";
import { AddFeed } from "./add_feed";
import { Catalogue } from "./catalogue";
import { entryCount, FEEDS_REFRESH_MS, pageOf, STATE_TONES } from "./feed";
import { FeedActions } from "./feed_actions";
import { FeedPanel } from "./feed_panel";

const COLUMNS: Record<string, (feed: Feed) => ComponentChildren> = {
	Feed: ({ name, source }) => (
		<>
			<a href={pageOf(name)}>
				<strong>{name}</strong>
			</a>
			<p class="muted small">{source}</p>
		</>
	),
	State: ({ state, problem }) => (
		<>
			<Badge tone={STATE_TONES[state]}>{state}</Badge>
			<p class="muted small">{capitalised(problem)}</p>
		</>
	),
	Entries: ({ enforced }) => enforced && <span class="nowrap">{exact(entryCount(enforced))}</span>,
	Age: ({ age_secs }) => (age_secs === null ? null : <span class="nowrap">{duration(age_secs)}</span>),
	"Used by": ({ used_by, unused, threat_severity }) => (
		<>
			{used_by.join(", ")}{" "}
			{unused && <Badge tone="warn">{threat_severity === "none" ? "No rule uses it" : "Alerts only"}</Badge>}
		</>
	),
	"Threat severity": ({ threat_severity }) => (threat_severity === "none" ? null : <Severity name={threat_severity} />),
};

export function Feeds() {
	const feeds = useGet<Feed[]>(withTags("feeds"), FEEDS_REFRESH_MS);
	const [dialog, setDialog] = useState<"catalogue" | { entry?: CatalogueEntry }>();
	const close = () => setDialog(undefined);
	const opened = useParameter("name");
	const exists = feeds.data?.some((feed) => feed.name === opened);
	const addButtons = (
		<>
			<button type="button" onClick={() => setDialog("catalogue")}>
				Well-known lists
			</button>
			<button type="button" class="primary" onClick={() => setDialog({})}>
				<Icon name="plus" />
				Add a feed
			</button>
		</>
	);
	return (
		<Page
			title="Feeds"
			note="A feed is a list of addresses and hostnames for the sets of the policy, or for threat detection."
			actions={mayWritePolicy() && addButtons}
		>
			{opened && exists === false && <Notice tone="info">There is no feed named {opened}.</Notice>}
			<div class="card">
				<Loaded resource={feeds}>
					{(rows) => (
						<Table
							label="Feeds"
							rows={rows}
							rowKey={(feed) => feed.name}
							columns={COLUMNS}
							actions={mayWritePolicy() && ((feed) => <FeedActions feed={feed} />)}
							empty={
								<Empty icon="feed" title="No feeds">
									The appliance can download a blocklist or the address ranges of a cloud provider, and keep it current.
								</Empty>
							}
						/>
					)}
				</Loaded>
			</div>
			{exists && <FeedPanel name={opened} onClose={() => setParameters({ name: null })} />}
			{dialog === "catalogue" ? (
				<Catalogue onChoose={(entry) => setDialog({ entry })} onClose={close} />
			) : (
				dialog && <AddFeed {...dialog} onClose={close} />
			)}
		</Page>
	);
}
