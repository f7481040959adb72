// Compares two texts line by line, and returns the changed lines with some context.
import { diff } from "@codemirror/merge";

const CONTEXT_LINES = 2;
const DIFF_TIMEOUT_MS = 500;
const CODE_COUNT = 0xd800; // Higher character codes are UTF-16 surrogates.

interface Line {
	mark: "+" | "-" | " " | "⋯";
	text: string;
}

/** The library compares characters, so each distinct line becomes one character. */
function changedRanges(from: string[], to: string[]) {
	const codes = new Map<string, string>();
	const encode = (line: string) => {
		if (!codes.has(line)) codes.set(line, String.fromCharCode(codes.size % CODE_COUNT));
		return codes.get(line);
	};
	return diff(from.map(encode).join(""), to.map(encode).join(""), { timeout: DIFF_TIMEOUT_MS });
}

function* allLines(from: string[], to: string[]): Generator<Line> {
	const end = { fromA: from.length, toA: from.length, fromB: to.length, toB: to.length };
	let position = 0;
	for (const { fromA, toA, fromB, toB } of [...changedRanges(from, to), end]) {
		for (; position < fromA; position++) {
			const [before = "", after = ""] = [from[position], to[position + fromB - fromA]];
			// In a very long text, two different lines can have the same code.
			if (before !== after) yield { mark: "-", text: before };
			yield { mark: before === after ? " " : "+", text: after };
		}
		for (const text of from.slice(fromA, toA)) yield { mark: "-", text };
		for (const text of to.slice(fromB, toB)) yield { mark: "+", text };
		position = toA;
	}
}

const linesOf = (text: string) => (text ? text.trimEnd().split(/\r?\n/) : []);

export function diffLines(from: string, to: string) {
	const lines = [...allLines(linesOf(from), linesOf(to))];
	const shown: Line[] = [];
	let end = 0;
	lines.forEach(({ mark }, index) => {
		if (mark === " ") return;
		const start = Math.max(end, index - CONTEXT_LINES);
		if (end && start > end) shown.push({ mark: "⋯", text: "" });
		end = index + CONTEXT_LINES + 1;
		shown.push(...lines.slice(start, end));
	});
	return shown;
}
