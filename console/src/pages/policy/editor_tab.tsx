// Edits the policy as YAML. A new revision replaces the text only while there is no draft.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Editor, Problem } from "../../editor/editor";
import { plural } from "../../lib/format";
import { useLoad } from "../../lib/resource";
import { useUrl } from "../../lib/router";
import { mayWritePolicy } from "../../lib/session";
import { useStore } from "../../lib/store";
import { Dialog, FormButton } from "../../ui/dialog";
import { Badge } from "../../ui/layout";
import { Loaded, Notice } from "../../ui/states";
import { UserName } from "../../ui/user_name";
import { lint, ReviewAndApply } from "./apply";
import { downloadDraft, draft, KEPT_CHARACTERS_MAX, loadEditorModule, loadSource } from "./draft";
import { lineOfIds } from "./generated_yaml";
import { useCurrentRevision, useRevisions } from "./status";

async function loadEditor(signal: AbortSignal) {
	const [{ createEditor }, current] = await Promise.all([loadEditorModule(), loadSource(signal)]);
	return { createEditor, current };
}

function ProblemSummary({ problems, goTo }: { problems?: Problem[]; goTo(line: number): void }) {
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
	const [problems, setProblems] = useState<Problem[]>();
	const { line, group = "", rule } = Object.fromEntries(useUrl().searchParams);
	const isReadOnly = !mayWritePolicy();
	useLayoutEffect(() => {
		if (!box.current) return;
		const { text, revision } = (!isReadOnly && draft.value) || current;
		editor.current = createEditor(box.current, {
			text: String(text),
			isReadOnly,
			onChange: (text) =>
				draft.set(text.length === current.text.length && String(text) === current.text ? null : { text, revision }),
			lint: async (text) => (await lint(text)).diagnostics,
			onProblems: setProblems,
		});
		// The line in a link is valid only for the stored text.
		if (line && !current.isGenerated && !draft.value) editor.current.goTo(Number(line));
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
	const last = useRevisions().data?.[0];
	const [loadCount, setLoadCount] = useState(0);
	const [reviewed, setReviewed] = useState<string>();
	const loaded = useLoad(String(loadCount), loadEditor);
	const reset = () => {
		draft.set(null);
		setReviewed(undefined);
		setLoadCount(loadCount + 1);
	};
	useEffect(() => {
		if (!draft.value && loaded.data && loaded.data.current.revision < revision) reset();
	}, [revision, !edited]);
	return (
		<>
			{mayWritePolicy() && (
				<div class="row spread">
					<p class="muted wide-only">Ctrl+Space completes keys and values. Ctrl+F searches.</p>
					<div class="row">
						{edited && (
							<button type="button" onClick={downloadDraft}>
								Download
							</button>
						)}
						{edited && (
							<FormButton label="Discard" title="Discard the draft" submit="Discard" isDangerous onSubmit={reset}>
								<p>The editor returns to the current policy.</p>
							</FormButton>
						)}
						<button type="button" class="primary" disabled={!edited} onClick={() => setReviewed(String(edited?.text))}>
							Review changes
						</button>
					</div>
				</div>
			)}
			{edited && last && last.revision > edited.revision && (
				<Notice tone="warn">
					<UserName subject={last.author} /> wrote{" "}
					<a href={`/policy/history?revision=${last.revision}`}>revision {last.revision}</a> after you started this
					draft.
				</Notice>
			)}
			{edited && last?.source === "file" && (
				<Notice tone="warn">
					The policy comes from policy.file. The next reload replaces changes that you make here.
				</Notice>
			)}
			{edited && edited.text.length > KEPT_CHARACTERS_MAX && (
				<Notice tone="warn">Above 4 MiB, comments are not stored and a reload discards the draft.</Notice>
			)}
			<div class="card fill">
				<Loaded resource={loaded}>{(data) => <Text {...data} />}</Loaded>
			</div>
			{edited && reviewed !== undefined && (
				<Dialog title="Review changes" isPanel onClose={() => setReviewed(undefined)}>
					<ReviewAndApply
						text={reviewed}
						baseRevision={edited.revision}
						onApplied={() => String(draft.value?.text) === reviewed && reset()}
					/>
				</Dialog>
			)}
		</>
	);
}
