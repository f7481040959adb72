// Shows what a policy would change: its text, the traffic that it treats differently, current flows and its tests.
import { useMemo } from "preact/hooks";
import { post } from "../../lib/api";
import { exact, plural, service } from "../../lib/format";
import { useLoad } from "../../lib/resource";
import { Badge } from "../../ui/layout";
import { Loaded, Notice } from "../../ui/states";
import type { Connection } from "../explain/explanation";
import { ChangedFields, type FieldChange } from "./changed_fields";
import { loadEditorModule } from "./draft";

const DIFF_LINES_MAX = 1000;
const FAILED_TESTS_MAX = 20;

type Packet = Connection & { hostname?: string; inbound?: boolean; any_external_address?: boolean };
interface Outcome {
	allowed: boolean;
	group: string;
	rejected?: boolean;
	forward_to?: string;
}
interface Difference {
	equivalent: boolean;
	fields: FieldChange[];
	closes_everything: boolean;
	flows: { active: number; judged: number; ending: number } | null;
	ending_flows?: Packet[];
	examples: { packet: Packet; from: Outcome; to: Outcome }[];
}
interface TestRun {
	tests: { name: string; passed: boolean; detail: string }[];
}

async function loadEffect(text: string, signal: AbortSignal) {
	const [difference, { tests }] = await Promise.all([
		post<Difference>("policy/diff", text, signal),
		post<TestRun>("policy/test", text, signal),
	]);
	return { difference, tests };
}

const hostOf = (packet: Packet) =>
	packet.any_external_address ? "external address" : packet.hostname || packet.destination;
const target = (packet: Packet) => `${hostOf(packet)} ${service(packet.protocol, packet.destination_port)}`;
const describe = (packet: Packet) => `${packet.source} → ${target(packet)}`;
const clientsOf = (packet: Packet, { group }: Outcome) =>
	group && group !== "default" ? `in group ${group}` : `for clients such as ${packet.source}`;

function handling({ allowed, rejected, forward_to }: Outcome) {
	if (forward_to) return `forwarded to ${forward_to}`;
	if (allowed) return "allowed";
	return rejected ? "rejected" : "dropped";
}

function detailsOf(packet: Packet, from: Outcome, to: Outcome) {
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

function FlowEffect({ flows, ending_flows }: Difference) {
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

function TestResults({ tests }: TestRun) {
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

function effectOf({ difference, tests }: TestRun & { difference: Difference }) {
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
