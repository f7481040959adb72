// Searches the sections of the manual in the browser, with the index data of MkDocs and the lunr library that it ships.
const HIT_LIMIT_COUNT = 30;
const EXCERPT_LENGTH = 220;
const SEPARATORS = /[^\p{L}\p{N}_]+/u; // A key such as `dns.cache_size` is found by each of its parts.
const UNSEARCHED = /^(internals|project)\//; // A reader on an appliance operates Neuwerk and does not change it.
/** A command or a route has the words of its subject in its title, and would otherwise come before the guide. */
const REFERENCE_WEIGHT = 0.4;

interface Section {
	location: string;
	title: string;
	text: string;
}
export interface Hit extends Omit<Section, "text"> {
	excerpt: string;
}
interface Token {
	clone(): Token;
}
interface Builder {
	field(name: string, options?: { boost: number }): void;
	add(document: Section & { id: number }, options: { boost: number }): void;
	pipeline: { remove(step: unknown): void; add(step: unknown): void };
}
interface Index {
	search(query: string): { ref: string }[];
}
declare const lunr: ((fill: (builder: Builder) => void) => Index) & {
	tokenizer: { separator: RegExp };
	stemmer(token: Token): Token;
	Pipeline: { registerFunction(step: unknown, label: string): void };
	stopWordFilter(word: string): string | undefined;
};
declare const manualSections: Section[];

/** A browser refuses `fetch` and workers on a file: URL, but it loads scripts. */
const loadScript = (src: URL) =>
	new Promise((onload, onerror) => {
		document.head.append(Object.assign(document.createElement("script"), { src, onload, onerror }));
	});

function excerptOf(text: string, phrases: string[]) {
	const found = phrases.map((phrase) => text.toLowerCase().indexOf(phrase)).find((at) => at >= 0) ?? 0;
	const start = text.lastIndexOf(" ", found - EXCERPT_LENGTH / 4) + 1;
	return `${start ? "… " : ""}${text.slice(start, start + EXCERPT_LENGTH)} …`;
}

/** The index keeps each word beside its stem, because the start of a word can be longer than the stem. */
function wordAndStem(word: Token) {
	const stem = lunr.stemmer(word.clone());
	return String(stem) === String(word) ? word : [word, stem];
}

export async function loadSearch(root: URL) {
	await Promise.all(["search/lunr.js", "search/sections.js"].map((name) => loadScript(new URL(name, root))));
	lunr.tokenizer.separator = SEPARATORS;
	lunr.Pipeline.registerFunction(wordAndStem, "wordAndStem");
	const index = lunr((builder) => {
		builder.pipeline.remove(lunr.stemmer);
		builder.pipeline.add(wordAndStem);
		builder.field("title", { boost: 5 });
		builder.field("text");
		for (const [id, section] of manualSections.entries())
			if (!UNSEARCHED.test(section.location))
				builder.add({ id, ...section }, { boost: section.location.startsWith("reference/") ? REFERENCE_WEIGHT : 1 });
	});
	return (typed: string): { hits: Hit[]; total: number } => {
		const phrase = typed.trim().toLowerCase();
		const words = phrase.split(SEPARATORS).filter((word) => word && lunr.stopWordFilter(word));
		const matches = (terms: string[]) => index.search(terms.map((term) => `+${term}`).join(" "));
		if (!words.length) return { hits: [], total: 0 };
		let found = matches(words);
		if (!found.length) found = matches(words.with(-1, `${words.at(-1)}*`)); // The last word may be incomplete.
		const hits = found.slice(0, HIT_LIMIT_COUNT).map(({ ref }) => {
			const { text, ...section } = manualSections[Number(ref)] as Section;
			return { ...section, excerpt: excerptOf(text, [phrase, ...words]) };
		});
		return { hits, total: found.length };
	};
}
