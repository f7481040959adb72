// Shows what the appliance takes from one version of a list, and what it leaves out.
import type { FeedEntry, FeedOmissions, FeedVersion } from "../../lib/api_types";
import { exact, plural } from "../../lib/format";
import { Properties, Time } from "../../ui/layout";
import { Warnings } from "../../ui/states";
import { Table } from "../../ui/table";
import { entryCount } from "./feed";

const KINDS = { network: "network", host: "hostname", exception: "exception", url_host: "host of a URL" };

const portsOf = ({ tcp_ports, udp_ports }: FeedEntry) =>
	[...tcp_ports.map((port) => `tcp/${port}`), ...udp_ports.map((port) => `udp/${port}`)].join(", ") || "all";

const coverageOf = ({ ipv4_addresses, ipv6_sites }: FeedVersion) =>
	[
		ipv4_addresses && `${exact(ipv4_addresses)} IPv4 ${ipv4_addresses === 1 ? "address" : "addresses"}`,
		ipv6_sites && `${plural(ipv6_sites, "IPv6 network")} of 48 bits`,
	]
		.filter(Boolean)
		.join(", ");

function Omitted({ title, omissions: { count, examples } }: { title: string; omissions: FeedOmissions }) {
	if (!count) return null;
	return (
		<details>
			<summary>
				{title}: {exact(count)}
			</summary>
			<Table
				label={title}
				rows={examples}
				rowKey={(example) => examples.indexOf(example)}
				columns={{ "Line or record": (example) => example.position, "Left out": (example) => example.what }}
			/>
			{count > examples.length && <p class="muted small">These are the first {examples.length}.</p>}
		</details>
	);
}

const Sample = ({ entries, total }: { entries: FeedEntry[]; total: number }) => (
	<details open>
		<summary>{entries.length < total ? `Sample of ${entries.length} entries` : "All entries"}</summary>
		<Table
			label="Entries"
			rows={entries}
			rowKey={(entry) => entries.indexOf(entry)}
			columns={{
				Entry: (entry) => entry.entry,
				Kind: (entry) => KINDS[entry.kind],
				Ports: portsOf,
				Expires: (entry) => <Time at={entry.expires} />,
			}}
		/>
	</details>
);

export const VersionView = ({ title, version }: { title: string; version: FeedVersion }) => (
	<section class="stack tight" aria-label={title}>
		<h3>{title}</h3>
		<Warnings texts={version.warnings} />
		<Properties
			entries={{
				Format: version.format,
				Published: version.published && <Time at={version.published} />,
				Entries: `${plural(version.networks, "network")}, ${plural(version.hostnames, "hostname")}`,
				Covers: coverageOf(version),
				"Ignored by rules": version.alert_only > 0 && exact(version.alert_only),
			}}
		/>
		<Omitted title="Skipped as invalid or unsupported" omissions={version.skipped} />
		{version.ignored && <Omitted title="Repeated or without effect" omissions={version.ignored} />}
		<Omitted title="Private or reserved" omissions={version.reserved} />
		<Omitted title="Never blocked" omissions={version.never_blocked} />
		{version.entries && <Sample entries={version.entries} total={entryCount(version)} />}
	</section>
);
