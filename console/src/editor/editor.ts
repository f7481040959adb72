// Creates the CodeMirror editor for a policy. The appliance validates the text; the editor only shows the results.
import { autocompletion } from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { yaml } from "@codemirror/lang-yaml";
import { bracketMatching } from "@codemirror/language";
import { type Diagnostic, linter, lintGutter, lintKeymap } from "@codemirror/lint";
import { searchKeymap } from "@codemirror/search";
import { EditorState, type Text } from "@codemirror/state";
import { EditorView, highlightActiveLine, highlightSpecialChars, keymap, lineNumbers } from "@codemirror/view";
import type { PolicyDiagnostic } from "../lib/api_types";
import { completePolicy } from "./completion";
import { theme } from "./theme";

export { diffLines } from "./line_diff";

const LINT_DELAY_MS = 400;
/** A longer document is validated only by the review, because each validation compiles all of it. */
const LIVE_LINT_CHARACTERS_MAX = 1 << 20;

export interface Editor {
	goTo(line: number): void;
	destroy(): void;
}
interface Options {
	text: string;
	isReadOnly: boolean;
	onChange(text: Text): void;
	lint(text: string): Promise<PolicyDiagnostic[]>;
	onProblems(problems?: PolicyDiagnostic[]): void;
}

const nearestLine = (text: Text, number: number) => text.line(Math.max(1, Math.min(number, text.lines)));

function diagnosticOf({ severity, message, line, column }: PolicyDiagnostic, text: Text): Diagnostic {
	const { from, to } = nearestLine(text, line ?? 1);
	return { severity, message, from: Math.min(to, from + Math.max(1, column ?? 1) - 1), to };
}

async function diagnose(view: EditorView, { lint, onProblems }: Options) {
	const { doc } = view.state;
	if (doc.length > LIVE_LINT_CHARACTERS_MAX) return [];
	const problems = await lint(String(doc)).catch((error): PolicyDiagnostic[] => [
		{
			severity: "warning",
			message: `The text was not checked. ${error.message}`,
			path: null,
			line: null,
			column: null,
		},
	]);
	if (view.state.doc === doc) onProblems(problems);
	return problems.map((problem) => diagnosticOf(problem, doc));
}

export function createEditor(host: HTMLElement, options: Options): Editor {
	// The content security policy forbids style elements. In a shadow root CodeMirror uses a constructed style sheet.
	const root = host.shadowRoot ?? host.attachShadow({ mode: "open" });
	const view = new EditorView({
		root,
		parent: root,
		doc: options.text,
		extensions: [
			theme,
			yaml(),
			history(),
			lineNumbers(),
			lintGutter(),
			highlightActiveLine(),
			highlightSpecialChars(),
			bracketMatching(),
			autocompletion({ override: [completePolicy], icons: false }),
			linter((view) => diagnose(view, options), { delay: LINT_DELAY_MS }),
			keymap.of([...defaultKeymap, ...historyKeymap, ...searchKeymap, ...lintKeymap]),
			EditorState.readOnly.of(options.isReadOnly),
			EditorView.contentAttributes.of({ "aria-label": "Policy in YAML", tabindex: "0" }),
			EditorView.updateListener.of(({ docChanged, state }) => {
				if (!docChanged) return;
				options.onProblems(undefined);
				options.onChange(state.doc);
			}),
		],
	});
	return {
		destroy: () => view.destroy(),
		goTo(line) {
			const anchor = nearestLine(view.state.doc, line).from;
			view.dispatch({ selection: { anchor }, effects: EditorView.scrollIntoView(anchor, { y: "center" }) });
			view.focus();
		},
	};
}
