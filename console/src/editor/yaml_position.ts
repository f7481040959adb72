// Finds the keys that enclose a position in YAML, in block style and in flow style.
//
// This reads the text instead of the syntax tree. The tree is unreliable around an unfinished line, and it does not
// reach far into a large document.
import type { Text } from "@codemirror/state";

const keyColumn = (line: string) => line.search(/[^\s-]|$/);

/** Returns the line up to the position, preceded by each earlier line that is indented less. */
function enclosingLines(text: Text, position: number) {
	const current = text.lineAt(position);
	const prefix = text.sliceString(current.from, position);
	const lines = [prefix];
	for (let number = current.number - 1, column = keyColumn(prefix); number > 0 && column > 0; number--) {
		const line = text.line(number).text;
		if (keyColumn(line) >= column || /^[\s-]*(#|$)/.test(line)) continue;
		column = keyColumn(line);
		lines.unshift(line);
	}
	return lines.join("\n");
}

/** Returns null inside a comment. */
export function positionAt(text: Text, position: number) {
	const path: string[] = [];
	const pathLengths: number[] = []; // at each open bracket
	let last = "";
	let isValue = false;
	for (const [token, key] of enclosingLines(text, position).matchAll(
		/([\w-]+)"?:(?=\s)|"[^"\n]*"(?!:)|'[^'\n]*'|#.*|[{}[\],\n]/g,
	)) {
		if (key) path.push(key);
		else if (token === "{" || token === "[") pathLengths.push(path.length);
		else if (token === "}" || token === "]") path.length = pathLengths.pop() ?? path.length;
		// A comma in a list removes no key, so another value follows.
		isValue = Boolean(key) || token === "[" || (token === "," && path.length === pathLengths.at(-1));
		if (token === ",") path.length = pathLengths.at(-1) ?? path.length;
		last = token;
	}
	return last.startsWith("#") ? null : { path, isValue };
}
