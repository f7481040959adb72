// Exports all code that needs the YAML library, which loads on first use.
import { Lexer } from "yaml";
import { merge } from "./merge";
import { parse, patch } from "./patch";
import type { Mapping } from "./values";

export { parse, patch };

const commentsOf = (text: string) =>
	new Set([...new Lexer().lex(text)].filter((token) => token.startsWith("#")).map((token) => token.trim()));

/** The values decide the result. `mergeLines` may offer a text for it, which also has both sides' comments. */
export function mergeTexts(base: string, mine: string, theirs: string, mergeLines: () => string) {
	const wanted = merge(parse(base).value, parse(mine).value, parse(theirs).value) as Mapping;
	const old = commentsOf(base);
	const added = [...commentsOf(mine), ...commentsOf(theirs)].filter((comment) => !old.has(comment));
	for (const candidate of [mergeLines, () => theirs, () => mine]) {
		try {
			const text = patch(candidate(), wanted);
			const kept = commentsOf(text);
			if (added.every((comment) => kept.has(comment))) return text;
		} catch {
			// The next candidate may be valid.
		}
	}
	throw new Error("Both change comments in the same place.");
}
