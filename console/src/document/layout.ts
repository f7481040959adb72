// Splits the text of a YAML collection into its entries with their comments, and joins entries again.
import { isCollection, isPair, isScalar, type ParsedNode, type YAMLMap, type YAMLSeq } from "yaml";

export type Collection = YAMLMap.Parsed | YAMLSeq.Parsed;

/** `lead` and `tail` are the blanks, comments and comma around an entry. A new entry has neither. */
export interface Piece {
	lead?: string;
	body: string;
	tail?: string;
}

export interface Span {
	lead: string;
	start: number;
	end: number;
	tail: string;
}

export interface Layout {
	start: number;
	end: number;
	spans: Span[];
	/** A line break with the indentation of the entries. */
	newline: string;
	join(pieces: Piece[]): string;
}

const BLANKS_AND_COMMENTS = /(\s|#[^\n]*)*/y;
const REST_OF_LINE = /[^\r\n]*/y;
const COMMA_AND_COMMENT = /(\s*,)?([ \t]+#[^\r\n]*)?/y;

function textAt(text: string, position: number, pattern: RegExp) {
	pattern.lastIndex = position;
	return pattern.exec(text)?.[0] ?? "";
}

const lineStart = (text: string, position: number) => (position ? text.lastIndexOf("\n", position - 1) + 1 : 0);
export const isBlock = (node: unknown) =>
	isCollection(node) ? !node.flow : isScalar(node) && !!node.type?.startsWith("BLOCK");

/** The parser's range of a block also has the line breaks and comments after it. */
export function endOf(text: string, item: unknown): number {
	if (isPair(item)) return endOf(text, item.value ?? item.key);
	if (isCollection(item) && !item.flow) return endOf(text, item.items.at(-1));
	let end = (item as ParsedNode).range[1];
	while (/\s/.test(text.charAt(end - 1))) end--;
	return end;
}

function spansOf(text: string, node: Collection, from: number, tailPattern: RegExp) {
	let position = from;
	const spans = node.items.map((item): Span => {
		const lead = textAt(text, position, BLANKS_AND_COMMENTS);
		const [start, end] = [position + lead.length, endOf(text, item)];
		const tail = textAt(text, end, tailPattern);
		position = end + tail.length;
		return { lead, start, end, tail };
	});
	return { spans, end: position };
}

/** Returns the end of the last line above an entry that is no comment. */
function aboveComments(text: string, entry: number, lineBreak: string) {
	let line = lineStart(text, entry);
	if (text.slice(line, entry).trim()) return entry;
	while (line && /^\s*(#|$)/.test(text.slice(lineStart(text, line - 1), line))) line = lineStart(text, line - 1);
	return line ? line - (text.endsWith(lineBreak, line) ? lineBreak.length : 1) : entry;
}

function blockLayout(text: string, node: Collection, lineBreak: string): Layout {
	const [first] = node.range;
	const start = aboveComments(text, first, lineBreak);
	const newline = lineBreak + " ".repeat(first - lineStart(text, first));
	const join = (pieces: Piece[]) => {
		const joined = pieces.map(({ lead, body, tail = "" }) => (lead || newline) + body + tail).join("");
		return start === first ? joined.trimStart() : joined;
	};
	return { start, ...spansOf(text, node, start, REST_OF_LINE), newline, join };
}

function flowLayout(text: string, node: Collection, lineBreak: string): Layout {
	const [start, end] = node.range;
	const opening = text.charAt(start) + textAt(text, start + 1, COMMA_AND_COMMENT);
	const { spans, end: last } = spansOf(text, node, start + opening.length, COMMA_AND_COMMENT);
	const wrapped = spans
		.findLast(({ lead }) => lead.includes("\n"))
		?.lead.split("\n")
		.at(-1);
	const newline = lineBreak + (wrapped ?? " ".repeat(start - lineStart(text, start) + 1));
	const hasComma = (tail = "") => /^\s*,/.test(tail);
	const join = (pieces: Piece[]) => {
		let isInComment = opening.includes("#");
		const afterComment = (lead: string) => (isInComment && !/^\r?\n/.test(lead) ? newline + lead.trimStart() : lead);
		const entries = pieces.map(({ lead = wrapped === undefined ? " " : newline, body, tail = "" }, index) => {
			const isInPlace = lead === spans[index]?.lead || lead.includes("\n");
			const before = afterComment(isInPlace ? lead : index ? " " : "");
			const needsComma = index < pieces.length - 1 || hasComma(spans.at(-1)?.tail);
			isInComment = tail.includes("#");
			if (needsComma) return before + body + (hasComma(tail) ? tail : `,${tail}`);
			return before + body + tail.replace(/^\s*,/, "");
		});
		return opening + entries.join("") + afterComment(text.slice(last, end));
	};
	return { start, end, spans, newline, join };
}

export const layoutOf = (text: string, node: Collection, lineBreak: string) =>
	(node.flow ? flowLayout : blockLayout)(text, node, lineBreak);
