// Changes a parsed policy. No function modifies its arguments, because YAML aliases share their values.
import type { Mapping } from "../../../document/values";

/** A group, rule, set or test. */
export interface Item extends Mapping {
	id?: string;
	description?: string;
	priority?: number | null;
	enabled?: boolean;
	action?: string;
	mode?: string;
}

export type Path = (string | number)[];

export const valueAt = (root: unknown, path: Path) => path.reduce((value, key) => (value as Mapping)?.[key], root);
export const listAt = (root: unknown, path: Path) => (valueAt(root, path) ?? []) as Item[];

/** The tests run in Debian's Node.js, which lacks toSpliced(). */
const spliced = <T>(items: T[], start: number, count: number, ...added: T[]) => [
	...items.slice(0, start),
	...added,
	...items.slice(start + count),
];

/** The value undefined removes the key. */
export function withValue<T>(root: T, [key, ...rest]: Path, value: unknown): T {
	if (key === undefined) return value as T;
	const inner = withValue((root as Mapping)?.[key], rest, value);
	if (Array.isArray(root)) return spliced(root, Number(key), 1, inner) as T;
	return Object.fromEntries(Object.entries({ ...root, [key]: inner }).filter(([, each]) => each !== undefined)) as T;
}

/** Returns the items in evaluation order, each with its position in the document. */
export const inOrder = (items: Item[]) =>
	items
		.map((item, index) => ({ item, index }))
		.sort((a, b) => (a.item.priority ?? a.index) - (b.item.priority ?? b.index));

/**
 * `change` gets the items in evaluation order. A missing priority is the position, so any insertion can reorder a list
 * that has some. Such a list is written in the new order, without priorities.
 */
function rearranged(policy: Mapping, list: Path, change: (items: Item[]) => Item[]) {
	const written = listAt(policy, list);
	const wanted = change(inOrder(written).map(({ item }) => item));
	const remaining = written.filter((item) => wanted.includes(item));
	const fits = (items: Item[]) =>
		items.length === wanted.length && inOrder(items).every(({ item }, rank) => item === wanted[rank]);
	return withValue(
		policy,
		list,
		[remaining, wanted].find(fits) ?? wanted.map((item) => withValue(item, ["priority"], undefined)),
	);
}

/** A rank is a position in evaluation order. */
export const inserted = (policy: Mapping, list: Path, item: Item, rank = Infinity) =>
	rearranged(policy, list, (items) => spliced(items, rank, 0, item));
export const removed = (policy: Mapping, list: Path, rank: number) =>
	rearranged(policy, list, (items) => spliced(items, rank, 1));
export const moved = (policy: Mapping, list: Path, from: number, to: number) =>
	rearranged(policy, list, (items) => spliced(spliced(items, from, 1), to, 0, ...items.slice(from, from + 1)));
export const toggled = (policy: Mapping, path: Path) =>
	withValue(policy, [...path, "enabled"], valueAt(policy, [...path, "enabled"]) === false ? undefined : false);

export function unusedId(items: Item[], wanted: string) {
	const stem = wanted
		.replace(/[^\w.-]+/g, "")
		.replace("-.", "-")
		.slice(0, 56);
	let id = stem;
	for (let number = 2; items.some((item) => item.id === id); number++) id = `${stem}-${number}`;
	return id;
}
