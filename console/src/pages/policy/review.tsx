// Shows what a policy would change: its text, the traffic that it treats differently, current flows and its tests.
import { useMemo } from "preact/hooks";
import { post } from "../../lib/api";
import type { ExamplePacket, PacketOutcome, PolicyDifference, PolicyTestRun } from "../../lib/api_types";
import { exact, plural, service } from "../../lib/format";
import { useLoad } from "../../lib/resource";
import { Badge } from "../../ui/layout";
import { Loaded, Notice } from "../../ui/states";
import { ChangedFields } from "./changed_fields";
import { loadEditorModule } from "./draft";

const DIFF_LINES_MAX = 1000;
const FAILED_TESTS_MAX = 20;

async function loadEffect(text: string, signal: AbortSignal) {
	const [difference, { tests }] = await Promise.all([
		post<PolicyDifference>("policy/diff", text, signal),
		post<PolicyTestRun>("policy/test", text, signal),
	]);
	return { difference, tests };
}

const hostOf = (packet: ExamplePacket) =>
	packet.any_external_address ? "external address" : packet.hostname || packet.destination;
const target = (packet: ExamplePacket) => `${hostOf(packet)} ${service(packet.protocol, packet.destination_port)}`;
const describe = (packet: ExamplePacket) => `${packet.source} → ${target(packet)}`;
const clientsOf = (packet: ExamplePacket, { group }: PacketOutcome) =>
	group && group !== "default" ? `in group ${group}` : `for clients such as ${packet.source}`;

function handling({ allowed, rejected, forward_to }: PacketOutcome) {
	if (forward_to) return `forwarded to ${forward_to}`;
	if (allowed) return "allowed";
	return rejected ? "rejected" : "dropped";
}

function detailsOf(packet: ExamplePacket, from: PacketOutcome, to: PacketOutcome) {
	const side = to.allowed ? to : from;
	const clients = packet.inbound ? `inbound, from sources such as ${packet.source}` : clientsOf(packet, side);
	if (from.allowed === to.allowed) return `${clients}: was ${handling(from)}, now ${handling(to)}`;
	return side.forward_to ? `${clients}, ${handling(side)}` : clients;
}

export function TextDiff({ from, to }: { from: string; to: string }) {
	const editor = useLoad("editor", loadEditorModule);
	const lines = useMemo(() => editor.data?.diffLines(from, to), [editor.data, from, to]);
	return (
		<Loaded resource={{ ...editor, data: lines }}>
			{(all) => (
				<pre class="diff">
					{all.slice(0, DIFF_LINES_MAX).map(({ mark, text }) =>
						mark === "+" ? (
							<ins class="good">+ {text}</ins>
						) : mark === "-" ? (
							<del class="bad">- {text}</del>
						) : (
							<span class="context">
								{mark} {text}
							</span>
						),
					)}
					{all.length > DIFF_LINES_MAX && <strong>{plural(all.length - DIFF_LINES_MAX, "more line")} not shown</strong>}
					{!all.length && <span>The text is unchanged.</span>}
				</pre>
			)}
		</Loaded>
	);
}

function FlowEffect({ flows, ending_flows }: PolicyDifference) {
	if (!flows) return <Notice tone="info">The effect on current flows is unknown.</Notice>;
	return (
		<Notice tone={flows.ending ? "warn" : "good"}>
			{flows.ending
				? `This interrupts ${plural(flows.ending, "current flow")} on this node.`
				: "This interrupts no current flow on this node."}
			{flows.judged < flows.active && ` Only ${exact(flows.judged)} of ${exact(flows.active)} flows were checked.`}
			{[...new Set(ending_flows?.map(describe))].map((flow) => (
				<p key={flow} class="small">
					{flow}
				</p>
			))}
		</Notice>
	);
}

function TestResults({ tests }: Pick<PolicyTestRun, "tests">) {
	const failed = tests.filter((test) => !test.passed);
	if (!tests.length) return <Notice tone="info">The policy has no tests.</Notice>;
	return (
		<Notice tone={failed.length ? "bad" : "good"}>
			{exact(tests.length - failed.length)} of {plural(tests.length, "test")} passed.
			{failed.slice(0, FAILED_TESTS_MAX).map(({ name, detail }) => (
				<p key={name} class="small">
					<strong>{name}:</strong> {detail}
				</p>
			))}
		</Notice>
	);
}

/** The effect loads separately, so that a slow or failed preview cannot prevent an urgent change. */
export const Effect = ({ text }: { text: string }) => (
	<Loaded resource={useLoad(text, (signal) => loadEffect(text, signal))}>{effectOf}</Loaded>
);

function effectOf({ difference, tests }: Awaited<ReturnType<typeof loadEffect>>) {
	return (
		<div class="stack tight">
			<h3>Effect</h3>
			{difference.closes_everything && <Notice tone="bad">This policy denies all traffic.</Notice>}
			{difference.equivalent && <p class="muted">Both policies allow the same traffic.</p>}
			<ChangedFields fields={difference.fields} />
			{difference.examples.map(({ packet, from, to }) => (
				<p key={describe(packet)}>
					{from.allowed === to.allowed ? (
						<Badge>Changes</Badge>
					) : (
						<Badge tone={to.allowed ? "good" : "bad"}>{to.allowed ? "Opens" : "Closes"}</Badge>
					)}{" "}
					{target(packet)} <span class="muted">{detailsOf(packet, from, to)}</span>
				</p>
			))}
			{difference.examples.length > 0 && <p class="muted">These are examples, not a complete list.</p>}
			{!difference.equivalent && !difference.examples.length && (
				<p class="muted">The comparison found no difference in traffic, but cannot rule one out.</p>
			)}
			<TestResults tests={tests} />
			<FlowEffect {...difference} />
		</div>
	);
}
