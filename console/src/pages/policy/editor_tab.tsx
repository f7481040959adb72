// Edits the policy as YAML. A new revision replaces the text only while there is no draft.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Editor } from "../../editor/editor";
import type { PolicyDiagnostic } from "../../lib/api_types";
import { plural } from "../../lib/format";
import { useLoad } from "../../lib/resource";
import { useUrl } from "../../lib/router";
import { mayWritePolicy } from "../../lib/session";
import { useStore } from "../../lib/store";
import { Badge } from "../../ui/layout";
import { Loaded } from "../../ui/states";
import { lint } from "./apply";
import { asBase, draft, loadEditorModule, loadSource } from "./draft";
import { DraftBar } from "./draft_bar";
import { lineOfIds } from "./generated_yaml";
import { useCurrentRevision } from "./status";

async function loadEditor(signal: AbortSignal) {
	const [{ createEditor }, current] = await Promise.all([loadEditorModule(), loadSource(signal)]);
	return { createEditor, current };
}

function ProblemSummary({ problems, goTo }: { problems?: PolicyDiagnostic[]; goTo(line: number): void }) {
	if (!problems) return <Badge>Not checked yet</Badge>;
	const errors = problems.filter((problem) => problem.severity === "error");
	const first = errors[0] ?? problems[0];
	if (!first) return <Badge tone="good">Valid</Badge>;
	return (
		<button type="button" class="plain" onClick={() => goTo(first.line ?? 1)}>
			<Badge tone={errors.length ? "bad" : "warn"}>
				{errors.length ? plural(errors.length, "error") : plural(problems.length, "warning")}
			</Badge>{" "}
			{first.message}
		</button>
	);
}

function Text({ createEditor, current }: Awaited<ReturnType<typeof loadEditor>>) {
	const box = useRef<HTMLDivElement>(null);
	const editor = useRef<Editor>(null);
	const [problems, setProblems] = useState<PolicyDiagnostic[]>();
	const { line, draft_line, group = "", rule } = Object.fromEntries(useUrl().searchParams);
	const isReadOnly = !mayWritePolicy();
	useLayoutEffect(() => {
		if (!box.current) return;
		const from = (!isReadOnly && draft.value) || { ...current, base: asBase(current.text) };
		const { text } = from;
		editor.current = createEditor(box.current, {
			text: String(text),
			isReadOnly,
			onChange: (text) =>
				draft.set(text.length === current.text.length && String(text) === current.text ? null : { ...from, text }),
			lint: async (text) => (await lint(text)).diagnostics,
			onProblems: setProblems,
		});
		// The line in a link is valid only for the stored text.
		if (line && !current.isGenerated && !draft.value) editor.current.goTo(Number(line));
		else if (draft_line && draft.value) editor.current.goTo(Number(draft_line));
		else if (rule) editor.current.goTo(lineOfIds(String(text), [group, rule]));
		return editor.current.destroy;
	}, [isReadOnly]);
	return (
		<>
			<div ref={box} class="editor" />
			<div class="card-footer">
				<ProblemSummary problems={problems} goTo={(line) => editor.current?.goTo(line)} />
			</div>
		</>
	);
}

export function EditorTab() {
	const edited = useStore(draft);
	const revision = useCurrentRevision();
	const [loadCount, setLoadCount] = useState(0);
	const loaded = useLoad(String(loadCount), loadEditor);
	const reset = () => setLoadCount(loadCount + 1);
	useEffect(() => {
		if (!draft.value && loaded.data && loaded.data.current.revision < revision) reset();
	}, [revision, !edited]);
	return (
		<>
			<DraftBar onReset={reset} onRevised={reset}>
				<p class="muted wide-only">Ctrl+Space completes keys and values. Ctrl+F searches.</p>
			</DraftBar>
			<div class="card fill">
				<Loaded resource={loaded}>{(data) => <Text {...data} />}</Loaded>
			</div>
		</>
	);
}
