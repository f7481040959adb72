// Merges two versions of a document that have the same base. List items are matched by their id, or else by value.
import { fingerprint, idOf, isEqual, isMapping, type Mapping } from "./values";

const conflict = (path: string) => new Error(`Both change ${path || "the policy"}.`);

function byKey(items: unknown[], path: string) {
	const keyed = new Map(items.map((item) => [String(idOf(item) ?? fingerprint(item)), item]));
	if (keyed.size < items.length) throw conflict(path);
	return keyed;
}

/** At most one side may move items. A new item of the other side follows the item that it follows there. */
function mergedOrder(base: string[], mine: string[], theirs: string[], path: string) {
	const within = (keys: string[], others: string[]) => keys.filter(Set.prototype.has, new Set(others));
	const agree = (a: string[], b: string[]) => isEqual(within(a, b), within(b, a));
	const [leading, other] = agree(base, mine) ? [theirs, mine] : [mine, theirs];
	if (!agree(base, other) && !agree(mine, theirs)) throw conflict(`the order of ${path}`);
	const following = new Map<string | undefined, string[]>([undefined, ...leading].map((key) => [key, []]));
	let previous: string | undefined;
	for (const key of other)
		if (following.has(key)) previous = key;
		else following.get(previous)?.push(key);
	return [...following].flatMap(([key, added]) => (key === undefined ? added : [key, ...added]));
}

function mergeLists(base: unknown[], mine: unknown[], theirs: unknown[], path: string) {
	const [before, my, their] = [byKey(base, path), byKey(mine, path), byKey(theirs, path)];
	// Without an id, two replacements of one item would look like two additions.
	const adds = (side: typeof my) => [...side.keys()].some((key) => !before.has(key));
	if (adds(my) && adds(their) && [...before.keys()].some((key) => !my.has(key) && !their.has(key)))
		throw conflict(path);
	return mergedOrder([...before.keys()], [...my.keys()], [...their.keys()], path)
		.map((key) => merge(before.get(key), my.get(key), their.get(key), `${path}/${key}`))
		.filter((item) => item !== undefined);
}

/** Throws an error that names the first overlap. */
export function merge(base: unknown, mine: unknown, theirs: unknown, path = ""): unknown {
	if (isEqual(base, mine) || isEqual(mine, theirs)) return theirs;
	if (isEqual(base, theirs)) return mine;
	if (Array.isArray(mine) && Array.isArray(theirs))
		return mergeLists(Array.isArray(base) ? base : [], mine, theirs, path);
	// Two changes of one rule can together allow what neither author wanted.
	const isRule = (item: Mapping) => "match" in item || "from" in item || "from_sets" in item;
	if (!isMapping(base) || !isMapping(mine) || !isMapping(theirs) || isRule(base)) throw conflict(path);
	return Object.fromEntries(
		Object.keys({ ...theirs, ...mine })
			.map((key) => [key, merge(base[key], mine[key], theirs[key], path ? `${path}/${key}` : key)])
			.filter(([, value]) => value !== undefined),
	);
}
