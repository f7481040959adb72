// Exports all code that needs the YAML library, which loads on first use.
import { Lexer } from "yaml";
import { parse, patch } from "./patch";
import type { Mapping } from "./values";

export { parse, patch };

const commentsOf = (text: string) =>
	new Set([...new Lexer().lex(text)].filter((token) => token.startsWith("#")).map((token) => token.trim()));

/**
 * Writes a merged document into the first of the texts that keeps the most comments. The first text has the lines of
 * both sides, and the others are the sides. A comment of the base may go with its item, so it does not count.
 */
export function withComments(document: string, [lines, ...sides]: [string, ...string[]], base?: string) {
	const wanted = parse(document).value as Mapping;
	const written = sides.map(commentsOf);
	const all = [...new Set(written.flatMap((each) => [...each]))];
	const old = base === undefined ? written : [commentsOf(base)];
	const added = all.filter((comment) => !old.every((each) => each.has(comment)));
	let best = { text: document, lostComments: all };
	for (const candidate of [lines, ...sides]) {
		try {
			const text = patch(candidate, wanted);
			const kept = commentsOf(text);
			const lostComments = added.filter((comment) => !kept.has(comment));
			if (best.text === document || lostComments.length < best.lostComments.length) best = { text, lostComments };
			if (!lostComments.length) break;
		} catch {
			// The next candidate may be valid.
		}
	}
	return best;
}
