// Finds the places that name a set, group or rule, and keeps them in step with a new name.
import type { Mapping } from "../../../document/values";
import { type Item, listAt, type Path, valueAt, withValue } from "./edits";

const SET_KEYS_OF_RULE = ["dst_sets", "src_port_sets", "dst_port_sets"];

/** Returns each list that can name a set, with the words for its owner. */
const setLists = (policy: Mapping): { path: Path; user: string }[] => [
	...listAt(policy, ["source_groups"]).flatMap((group, index) => [
		{ path: ["source_groups", index, "sources", "sets"], user: `group ${group.id}` },
		...listAt(group, ["rules"]).flatMap((rule, place) =>
			SET_KEYS_OF_RULE.map((key) => ({
				path: ["source_groups", index, "rules", place, "match", key],
				user: `rule ${group.id}/${rule.id}`,
			})),
		),
	]),
	...listAt(policy, ["inbound"]).map(({ id }, index) => ({
		path: ["inbound", index, "from_sets"],
		user: `port forward ${id}`,
	})),
];

const namesAt = (policy: Mapping, path: Path) => [valueAt(policy, path) ?? []].flat().map(String);
const listsWithSet = (policy: Mapping, id: string) =>
	setLists(policy).filter(({ path }) => namesAt(policy, path).includes(id));

export const usersOfSet = (policy: Mapping, id: string) => [
	...new Set(listsWithSet(policy, id).map(({ user }) => user)),
];

function withSetRenamed(policy: Mapping, from: string, to: string) {
	return listsWithSet(policy, from).reduce(
		(changed, { path }) =>
			withValue(
				changed,
				path,
				namesAt(policy, path).map((name) => (name === from ? to : name)),
			),
		policy,
	);
}

function withGroupRenamed(policy: Mapping, from: string, to: string) {
	return listAt(policy, ["inject"]).reduce((changed, _, index) => {
		const path = ["inject", index, "groups"];
		const names = namesAt(policy, path).map((name) => (name === from ? to : name));
		return names.includes(to) ? withValue(changed, path, names) : changed;
	}, policy);
}

/** The group and the rule that decide a test. */
type Decider = { group: string; rule: string };

/** Returns the names by which a test can demand each group and rule, in document order. */
const deciderNames = (policy: Mapping) =>
	[...listAt(policy, ["source_groups"]), { id: "inbound", rules: policy.inbound }].flatMap(({ id, rules }) => [
		{ name: String(id), group: String(id), rule: "" },
		...listAt(rules, []).flatMap((rule) =>
			[String(rule.id), `${id}/${rule.id}`].map((name) => ({ name, group: String(id), rule: String(rule.id) })),
		),
	]);

/** Several rules can have the name in a test. It means the one that decides it, and otherwise keeps the name. */
function withTestsRenamed(before: Mapping, after: Mapping, deciders: Decider[]) {
	const [oldNames, newNames] = [deciderNames(before), deciderNames(after)];
	return listAt(after, ["tests"]).reduce((changed, test, index) => {
		const hasName = ({ name }: { name: string }) => name === String(test.rule);
		const { group, rule } = deciders[index] ?? {};
		let place = oldNames.findIndex((each) => hasName(each) && each.group === group && each.rule === rule);
		if (place < 0 && !newNames.some(hasName)) place = oldNames.findIndex(hasName);
		const next = newNames[place];
		return next && !hasName(next) && test.rule !== undefined
			? withValue(changed, ["tests", index, "rule"], next.name)
			: changed;
	}, after);
}

/** Replaces the item at the path. If its name changes, its users follow. */
export function withItem(policy: Mapping, path: Path, item: Item, deciders: Decider[] = []) {
	const [old, next] = [valueAt(policy, path) as Item, withValue(policy, path, item)];
	if (old.id === item.id) return next;
	const [from, to] = [String(old.id), String(item.id)];
	if (path[0] === "sets") return withSetRenamed(next, from, to);
	const isGroup = path[0] === "source_groups" && path.length === 2;
	return withTestsRenamed(policy, isGroup ? withGroupRenamed(next, from, to) : next, deciders);
}
