// Answers the first questions of an incident: is the node ready, what passes, what is denied, and what changed last.
import { withQuery } from "../../lib/api";
import type { DeniedCount, NodeDrain, NodeStatus, OwnNode, Talker } from "../../lib/api_types";
import { compact, exact, identifierAsWords, withUnit } from "../../lib/format";
import { useGet } from "../../lib/resource";
import { setParameters, useParameter } from "../../lib/router";
import { mayViewClients, nodeRole } from "../../lib/session";
import { type Envelope, PartialNotice } from "../../ui/coverage";
import { Segments } from "../../ui/form";
import { Card, Page, Stat, Time } from "../../ui/layout";
import { Empty, Headline, Loaded } from "../../ui/states";
import { UserName } from "../../ui/user_name";
import { ClusterSummary } from "../cluster/cluster_info";
import { PairSummary } from "../cluster/pair";
import { useEnforcedRevision, useRevisions } from "../policy/status";
import { TrafficChart } from "./chart";
import { DrainButton, DrainSummary } from "./drain";
import { FirstSteps } from "./first_steps";
import { RANGES_S, type Range, REFRESH_MS, type Traffic, useHistory } from "./history";
import { ConvertedOpenings, Readiness } from "./readiness";

const RANKING_ROWS = 5;
const RANGE_NAMES: Record<Range, string> = { "15m": "15 min", "1h": "1 hour", "24h": "24 hours" };

interface Ranked {
	name: string;
	count: number;
	href?: string;
}

function Ranking({ rows, isTraffic }: { rows: Ranked[]; isTraffic?: boolean }) {
	const [largest] = rows;
	if (!largest) return <Empty icon="good" title="None in this period" />;
	return (
		<ol class={`ranking ${isTraffic ? "info" : "bad"}`}>
			{rows.map(({ name, count, href }) => (
				<li key={href ?? name} style={{ "--share": `${(100 * count) / largest.count}%` }} title={name}>
					{href ? (
						<a class="truncate" href={href}>
							{name}
						</a>
					) : (
						<span class="truncate">{name}</span>
					)}
					<strong class="number">{isTraffic ? withUnit(count, "B") : compact(count)}</strong>
				</li>
			))}
		</ol>
	);
}

function TopTalkers({ range }: { range: Range }) {
	const talkers = useGet<Envelope<Talker>>(
		withQuery("traffic/talkers", { range, limit: RANKING_ROWS }),
		3 * REFRESH_MS,
	);
	return (
		<Card title="Top talkers">
			{talkers.error?.status === 409 ? (
				<Empty icon="info" title="The history is off" />
			) : (
				<Loaded resource={talkers}>
					{({ items }) => (
						<Ranking
							isTraffic
							rows={items.map(({ address, label, bytes }) => ({
								name: label || address,
								count: bytes,
								href: `/clients/${address}`,
							}))}
						/>
					)}
				</Loaded>
			)}
		</Card>
	);
}

function ClientRankings({ range }: { range: Range }) {
	const denied = useGet<Envelope<DeniedCount>>(withQuery("traffic/denied", { range, limit: RANKING_ROWS }), REFRESH_MS);
	const topDenied = (kind: string, filterKey: string) => (
		<Card title={`Top denied ${kind}s`}>
			<Loaded resource={denied}>
				{({ items }) => (
					<Ranking
						rows={items
							.filter((item) => item.kind === kind)
							.map((item) => ({ ...item, href: withQuery("/activity", { q: `${filterKey}=${item.name}` }) }))}
					/>
				)}
			</Loaded>
		</Card>
	);
	return (
		<>
			<TopTalkers range={range} />
			{topDenied("destination", "host")}
			{topDenied("client", "client")}
		</>
	);
}

function dropReasons({ items }: Traffic): Ranked[] {
	const totals = new Map<string, number>();
	for (const [verdict, count] of items.flatMap((step) => Object.entries(step.verdicts)))
		if (/^(denied|dropped)_/.test(verdict)) totals.set(verdict, count + (totals.get(verdict) ?? 0));
	return [...totals]
		.map(([verdict, count]) => ({ name: identifierAsWords(verdict).replace("Dropped ", "Dropped: "), count }))
		.sort((a, b) => b.count - a.count);
}

const LastChange = () => (
	<Loaded resource={useRevisions()}>
		{([last]) =>
			last ? (
				<Headline tone="info" title={last.message || "Policy changed"}>
					<p>
						Last change: <a href={`/policy/history?revision=${last.revision}`}>revision {last.revision}</a> by{" "}
						<UserName subject={last.author} />, <Time at={last.time} />
					</p>
				</Headline>
			) : (
				<Headline tone="warn" title="No policy history">
					<p>Each change of the policy will appear here.</p>
				</Headline>
			)
		}
	</Loaded>
);

/** A data plane has no history of the policy. */
function DeliveredPolicy() {
	const revision = useEnforcedRevision();
	return (
		<Headline tone={revision ? "info" : "warn"} title="Policy from the control plane">
			{revision ? `This data plane enforces revision ${revision}.` : "This data plane has received none yet."}
		</Headline>
	);
}

function Totals({ history, status, range }: { history?: Traffic; status?: NodeStatus; range: Range }) {
	const total = (key: "allowed" | "denied" | "denied_queries") =>
		history && compact(history.items.reduce((sum, step) => sum + step[key], 0));
	const last = history?.items.at(-1);
	return (
		<div class="grid dense">
			<Stat label="Throughput" value={last && withUnit((8 * last.allowed_bytes) / last.lengthS, "bit/s")}>
				both directions
			</Stat>
			<Stat label="Active flows" value={status?.dataplane && exact(status.dataplane.active_flows)}>
				on this node
			</Stat>
			<Stat label="Allowed packets" value={total("allowed")}>
				in {RANGE_NAMES[range]}
			</Stat>
			<Stat label="Denied packets" value={total("denied")}>
				in {RANGE_NAMES[range]}
			</Stat>
			<Stat label="Denied DNS queries" value={total("denied_queries")}>
				in {RANGE_NAMES[range]}
			</Stat>
		</div>
	);
}

export function Overview() {
	const wanted = useParameter("range");
	const range = Object.hasOwn(RANGES_S, wanted) ? (wanted as Range) : "15m";
	const status = useGet<NodeStatus>("status", REFRESH_MS);
	const node = useGet<OwnNode>("node").data;
	const drain = useGet<NodeDrain>("node/drain", REFRESH_MS);
	const isInPair = !!status.data?.checks.some((check) => check.name === "pair");
	const history = useHistory(range);
	return (
		<Page
			title="Overview"
			note={node && `Node ${node.name}`}
			actions={
				<>
					<DrainButton drain={drain} isInPair={isInPair} />
					<Segments label="Period" options={RANGE_NAMES} value={range} onChange={(range) => setParameters({ range })} />
				</>
			}
		>
			<FirstSteps node={node} />
			<ConvertedOpenings status={status.data} />
			<div class="grid">
				<div class="card">
					<Readiness status={status} />
				</div>
				<DrainSummary drain={drain} />
				{isInPair && <PairSummary />}
				{nodeRole.value === "member" && <ClusterSummary />}
				<div class="card">{nodeRole.value === "data-plane" ? <DeliveredPolicy /> : <LastChange />}</div>
			</div>
			<PartialNotice answer={history.data} />
			<Totals history={history.data} status={status.data} range={range} />
			<Card title="Traffic by verdict" actions={<span class="muted small">Packets per second</span>}>
				<Loaded resource={history}>
					{(data) =>
						data.items.length > 1 ? (
							<TrafficChart history={data} />
						) : (
							<Empty icon="activity" title="Collecting data">
								The history starts with neuwerkd, and gains a point every {data.step_s} seconds.
							</Empty>
						)
					}
				</Loaded>
			</Card>
			<div class="grid narrow">
				{mayViewClients() && <ClientRankings range={range} />}
				<Card title="Why packets were dropped">
					<Loaded resource={history}>{(data) => <Ranking rows={dropReasons(data)} />}</Loaded>
				</Card>
			</div>
		</Page>
	);
}
