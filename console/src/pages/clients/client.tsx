// Shows what one client did in a period: its timeline and destinations, and whether it is blocked.
import { nowMs, withQuery, write } from "../../lib/api";
import type { Block, Client, ClientDestination, ClientStep, ClientSummary } from "../../lib/api_types";
import { capitalised, dateAndTime, duration, exact, withUnit } from "../../lib/format";
import { useGet } from "../../lib/resource";
import { isAdmin, mayWritePolicy } from "../../lib/session";
import { PartialNotice } from "../../ui/coverage";
import { FormButton } from "../../ui/dialog";
import { Field } from "../../ui/form";
import { Badge, Card, Page, Stat, Time } from "../../ui/layout";
import { PeriodPicker, usePeriod } from "../../ui/period";
import { Scale } from "../../ui/scale";
import { Empty, Loaded, Notice } from "../../ui/states";
import { Table } from "../../ui/table";
import { UserName } from "../../ui/user_name";
import { isInNetwork } from "../activity/filter";
import { Hostname } from "../activity/hostname";
import { BlockButton } from "../blocks";
import { titleOf, Workloads } from "./workloads";

const TONES = { allowed: "good", audited: "warn", denied: "bad" } as const;
type Verdict = keyof typeof TONES;
const VERDICTS = Object.keys(TONES) as Verdict[];
const REFRESH_MS = 15_000;

function Timeline({ address, timeline, step_s }: ClientSummary & { address: string }) {
	const { since, until = nowMs() / 1000 } = usePeriod();
	const start = since - (since % step_s);
	const count = Math.floor((until - start) / step_s) + 1;
	const largest = Math.max(1, ...timeline.map((step) => step.allowed + step.audited + step.denied));
	return (
		<>
			<div class="timeline" style={{ "--steps": count }}>
				<Scale largest={largest} />
				{timeline.map((step) => (
					<a
						key={step.time}
						style={{ gridColumn: Math.max(1, 1 + (step.time - start) / step_s) }}
						href={withQuery("/activity/history", {
							q: `client=${address}`,
							since: step.time,
							until: step.time + step_s - 1,
						})}
						title={`${dateAndTime(step.time * 1000)}: ${VERDICTS.map((each) => `${exact(step[each])} ${each}`).join(", ")}, ${withUnit(step.bytes, "B")}`}
					>
						{VERDICTS.filter((each) => step[each] || (each === "allowed" && step.bytes)).map((each) => (
							<i key={each} class={TONES[each]} style={{ height: `${(100 * step[each]) / largest}%` }} />
						))}
					</a>
				))}
			</div>
			<div class="row spread muted small">
				<span>{dateAndTime(start * 1000)}</span>
				<span>{dateAndTime(until * 1000)}</span>
			</div>
		</>
	);
}

function BlockNotice({ address }: { address: string }) {
	const covers = (networks: string[]) => networks.some((network) => isInNetwork(network)(address));
	const block = useGet<Block[]>("blocks", REFRESH_MS).data?.find(
		({ network, also_covers = [], exempt }) => covers([network, ...also_covers]) && !covers(exempt),
	);
	if (!block) return null;
	return (
		<Notice tone="warn">
			This client is blocked. The <a href="/blocks">block of {block.network}</a> by <UserName subject={block.by} /> ends{" "}
			<Time at={block.until} />.{block.reason && ` Reason: ${block.reason}`}
		</Notice>
	);
}

interface ListProps {
	title: string;
	address: string;
	rows: ClientDestination[];
	isComplete: boolean;
}

function Destinations({ title, address, rows, isComplete }: ListProps) {
	const period = usePeriod();
	const link = ({ name, name_source, verdict, direction }: ClientDestination) => (
		<Hostname source={name_source}>
			<a href={withQuery("/activity/history", { q: `client=${address} host=${name}`, verdict, ...period })}>
				{direction === "inbound" && "inbound from "}
				{name || "many destinations"}
			</a>
		</Hostname>
	);
	const outcome: Record<string, (row: ClientDestination) => preact.ComponentChildren> =
		rows[0]?.verdict === "allowed"
			? { Sent: (row) => withUnit(row.bytes_out, "B"), Received: (row) => withUnit(row.bytes_in, "B") }
			: {
					Verdict: ({ verdict }) => <Badge tone={TONES[verdict]}>{capitalised(verdict)}</Badge>,
					Data: (row) => (row.verdict === "audited" ? withUnit(row.bytes_out + row.bytes_in, "B") : null),
				};
	return (
		<Card title={title}>
			{!isComplete && (
				<Notice tone="info">
					Only the top {exact(rows.length)} are listed. Choose a shorter period, or see{" "}
					<a href={withQuery("/activity/history", { q: `client=${address}`, ...period })}>the history</a>.
				</Notice>
			)}
			<Table
				label={title}
				rows={rows}
				rowKey={(row) => rows.indexOf(row)}
				columns={{
					Destination: link,
					Service: (row) => row.service,
					Count: (row) => exact(row.count),
					...outcome,
					"Last seen": (row) => dateAndTime(row.last_ms),
				}}
				empty={<Empty icon="activity" title="None in this period" />}
			/>
		</Card>
	);
}

export function ClientPage({ address }: { address: string }) {
	const period = usePeriod();
	const client = useGet<Client>(`clients/${address}`, REFRESH_MS).data;
	const summary = useGet<ClientSummary>(withQuery(`clients/${address}/summary`, period), REFRESH_MS);
	const total = (key: keyof ClientStep) => summary.data?.timeline.reduce((sum, step) => sum + step[key], 0) ?? 0;
	const actions = (
		<>
			{mayWritePolicy() && client && (
				<FormButton
					title="Set a label"
					submit="Save"
					onSubmit={(values) => write("PUT", `clients/${address}/label`, values)}
				>
					<Field label="Label" name="label" defaultValue={client.label} hint="The label belongs to this address." />
				</FormButton>
			)}
			{isAdmin() && <BlockButton title="Block the client" address={address} />}
		</>
	);
	const note = client && (
		<>
			{[address, client.workload && `now ${client.workload}`, client.reverse_dns].filter(Boolean).join(" · ")} ·{" "}
			{["", "default"].includes(client.group) ? (
				"in no group"
			) : (
				<a href={withQuery("/policy", { group: client.group })}>group {client.group}</a>
			)}
		</>
	);
	return (
		<Page title={(client && titleOf(client, summary.data?.workloads)) || address} note={note} actions={actions}>
			<BlockNotice address={address} />
			<div class="row">
				<PeriodPicker />
			</div>
			<Loaded resource={summary}>
				{(data) => (
					<>
						<PartialNotice answer={data} />
						{data.truncated && (
							<Notice tone="warn">Only a part of the records is counted. Choose a shorter period.</Notice>
						)}
						<div class="grid dense">
							{VERDICTS.map((each) => (
								<Stat key={each} label={capitalised(each)} value={exact(total(each))} />
							))}
							<Stat label="Data" value={withUnit(total("bytes"), "B")} />
						</div>
						<Workloads address={address} rows={data.workloads} />
						<Card
							title="Timeline"
							note={`Connections, DNS queries and requests in steps of ${duration(data.step_s)}`}
							actions={<a href={withQuery("/activity/history", { q: `client=${address}`, ...period })}>All records</a>}
						>
							<Timeline {...data} address={address} />
						</Card>
						<Destinations
							title="Destinations"
							address={address}
							rows={data.destinations}
							isComplete={data.destinations_complete}
						/>
						<Destinations
							title="Denied or audited"
							address={address}
							rows={data.denials}
							isComplete={data.denials_complete}
						/>
					</>
				)}
			</Loaded>
		</Page>
	);
}
