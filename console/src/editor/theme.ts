// Styles the editor with the console's design tokens, so that it follows the light and dark theme.
import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { EditorView } from "@codemirror/view";
import { tags } from "@lezer/highlight";

const surface = {
	background: "var(--surface)",
	color: "var(--text)",
	border: "1px solid var(--border-strong)",
	borderRadius: "6px",
};

export const theme = [
	EditorView.theme({
		"&": { height: "100%", fontSize: "0.8125rem" },
		"&.cm-focused": { outline: "none" },
		".cm-scroller": { fontFamily: "var(--mono)", fontVariantLigatures: "none", lineHeight: "1.65" },
		".cm-content": { caretColor: "var(--text)", padding: "12px 0" },
		".cm-gutters": { background: "var(--surface)", color: "var(--muted)", border: "none", paddingLeft: "10px" },
		".cm-activeLine": { background: "var(--subtle)" },
		".cm-tooltip, .cm-textfield, .cm-button": surface,
		".cm-tooltip-lint": { maxWidth: "min(560px, 90vw)" },
		".cm-tooltip.cm-tooltip-autocomplete > ul > li": { padding: "4px 10px", fontFamily: "var(--mono)" },
		".cm-tooltip-autocomplete ul li[aria-selected]": { background: "var(--accent)" },
		".cm-panels": { background: "var(--subtle)", color: "var(--text)", borderColor: "var(--border)", fontSize: "1rem" },
	}),
	syntaxHighlighting(
		HighlightStyle.define([
			{ tag: tags.propertyName, color: "var(--info)" },
			{ tag: tags.string, color: "var(--good)" },
			{ tag: tags.labelName, color: "var(--warn)" },
			{ tag: tags.punctuation, color: "var(--muted)" },
			{ tag: tags.comment, color: "var(--muted)", fontStyle: "italic" },
		]),
	),
];
