// Shows what a policy would change: who gains or loses access, its tests, current flows, past traffic and its text.
import { useMemo } from "preact/hooks";
import { post } from "../../lib/api";
import type { PolicyDifference, PolicyTestRun } from "../../lib/api_types";
import { capitalised, exact, plural } from "../../lib/format";
import { useLoad } from "../../lib/resource";
import { Loaded, Notice, Warnings } from "../../ui/states";
import { CutNote } from "../../ui/table";
import { AccessChanges, describe } from "./access";
import { loadEditorModule } from "./draft";
import { inConsoleWords } from "./messages";
import { Replay } from "./replay";

const DIFF_LINES_MAX = 1000;
const FAILED_TESTS_MAX = 20;

async function loadEffect(text: string, signal: AbortSignal) {
	const [difference, { tests }] = await Promise.all([
		post<PolicyDifference>("policy/diff", text, signal),
		post<PolicyTestRun>("policy/test", text, signal),
	]);
	return { text, difference, tests };
}

function Lines({ from, to }: { from: string; to: string }) {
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

export const TextDiff = (texts: { from: string; to: string }) => (
	<details>
		<summary>Show the YAML</summary>
		<Lines {...texts} />
	</details>
);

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
			{ending_flows && ending_flows.length < flows.ending && (
				<p class="small">The list covers only {ending_flows.length} of them.</p>
			)}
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
			<CutNote shown={FAILED_TESTS_MAX} total={failed.length} />
		</Notice>
	);
}

/** The effect loads separately, so that a slow or failed preview cannot prevent an urgent change. */
export const Effect = ({ text }: { text: string }) => (
	<Loaded resource={useLoad(text, (signal) => loadEffect(text, signal))}>{effectOf}</Loaded>
);

function effectOf({ text, difference, tests }: Awaited<ReturnType<typeof loadEffect>>) {
	return (
		<div class="stack tight">
			<h3>Effect</h3>
			{difference.closes_everything && <Notice tone="bad">This policy denies all traffic.</Notice>}
			<Warnings texts={difference.warnings?.map((warning) => capitalised(inConsoleWords(warning)))} />
			<AccessChanges {...difference} />
			<TestResults tests={tests} />
			<FlowEffect {...difference} />
			{!difference.equivalent && <Replay text={text} />}
		</div>
	);
}
