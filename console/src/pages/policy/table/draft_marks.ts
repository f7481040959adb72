// Compares a list of the draft with the same list of the revision from which the draft started.
import { fingerprint, isEqual, pairedBy } from "../../../document/values";
import { type Item, inOrder } from "./edits";

export type Mark = "new" | "changed" | "moved";

export const nameOf = (item: Item) => String(item.id ?? item.name ?? "");
/** The rules of a group have their own marks, and a priority shows as a move. */
const ownValues = ({ rules, priority, ...rest }: Item) => rest;
/** A renamed item keeps its content, and a renamed group its clients. */
const contentOf = ({ id, name, priority, rules, ...rest }: Item) => fingerprint(rest);

/** Returns the largest selection of the numbers that is in ascending order. */
function longestRun(numbers: number[]) {
	const runs: { number: number; previous?: (typeof runs)[number] }[] = [];
	for (const number of numbers) {
		let length = runs.length;
		while (length && (runs[length - 1]?.number ?? 0) > number) length--;
		runs[length] = { number, previous: runs[length - 1] };
	}
	const kept = new Set<number>();
	for (let step = runs.at(-1); step; step = step.previous) kept.add(step.number);
	return kept;
}

/** `origins` and `marks` have an entry for each item of the draft, in evaluation order. */
export function compareLists(base: Item[], draft: Item[]) {
	const [before = [], after = []] = [base, draft].map((items) => inOrder(items).map(({ item }) => item));
	const ranks = base === draft ? [...after.keys()] : pairedBy([fingerprint, nameOf, contentOf], before, after);
	const kept = new Set(ranks);
	const unmoved = longestRun(ranks.filter((rank) => rank !== undefined));
	const origins = ranks.map((rank) => before[rank ?? -1]);
	const marks = after.map((item, index): Mark | undefined => {
		const origin = origins[index];
		if (!origin) return "new";
		if (origin !== item && !isEqual(ownValues(origin), ownValues(item))) return "changed";
		return unmoved.has(ranks[index] ?? -1) ? undefined : "moved";
	});
	return { origins, marks, deleted: before.filter((_, rank) => !kept.has(rank)) };
}

/** Returns what a later revision has made of each item of `base`: its version there, and whether that differs. */
export function laterVersions(base: Item[], later: Item[]) {
	const { origins, marks } = compareLists(later, base);
	return new Map(
		inOrder(base).map(({ item }, rank) => [item, { item: origins[rank], isChanged: marks[rank] === "changed" }]),
	);
}
export type LaterVersion = { item?: Item; isChanged: boolean };
