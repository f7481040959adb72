// Turns the values of a form into the items that the user means, and the appliance's errors into the form's words.
import { type Item, listAt, valueAt, withValue } from "./edits";
import type { FieldSpec } from "./fields";

const NAME_KEYS = ["hosts"];
const ADDRESS_KEYS = ["dst_cidrs", "dst_ips", "dst_sets"];

const hasAny = (item: Item, keys: string[]) => keys.some((key) => listAt(item, ["match", key]).length > 0);
const hasBoth = (item: Item) => hasAny(item, NAME_KEYS) && hasAny(item, ADDRESS_KEYS);
const without = (item: Item, keys: string[]) =>
	keys.reduce((rest, key) => withValue(rest, ["match", key], undefined), item);

/**
 * One rule with hostnames and networks needs both to match, so such a deny would block neither. It becomes two rules.
 * The first keeps the name, and the part that `old` had. A rule that had both before stays as it is.
 */
export function splitDeny(item: Item, old: Item): [Item, Item?] {
	if (!/^(deny|reject)$/i.test(item.action ?? "") || !hasBoth(item) || hasBoth(old)) return [item];
	const [byName, byAddress] = [without(item, ADDRESS_KEYS), without(item, NAME_KEYS)];
	return hasAny(old, ADDRESS_KEYS)
		? [byAddress, { ...byName, id: `${item.id}-hostnames` }]
		: [byName, { ...byAddress, id: `${item.id}-networks` }];
}

/** A URL has its own port, and only TCP and UDP have one at all. A port that the user has typed stays. */
export function withoutStalePort(test: Item, old: Item) {
	const hasOwnPort = String(test.to).includes("://") || !/^(tcp|udp|6|17)$/i.test(String(test.proto));
	const isChanged = test.to !== old.to || test.proto !== old.proto;
	return hasOwnPort && isChanged && test.dport === old.dport ? withValue(test, ["dport"], undefined) : test;
}

/** The browser accepts blanks in a required field. */
export function requireFields(item: Item, fields: FieldSpec[]) {
	const empty = fields.find(({ key, isRequired }) => isRequired && !String(valueAt(item, key.split(".")) ?? ""));
	if (empty) throw new Error(`Fill in ${empty.label}.`);
}

/** Replaces the path at the start of a message, and the keys that are no plain words, by the labels of their fields. */
export function inFormWords(message: string, fields: FieldSpec[]) {
	const labelOf = (key: string) => fields.find((field) => `.${field.key}`.endsWith(`.${key}`))?.label;
	return message
		.replace(/^(\S*\]\.)?([\w.]+)(\[\d+\])?: /, (all, _owner, key) =>
			labelOf(key)
				? `${labelOf(key)}: `
				: /^(match|sources|tests|inbound|sets|inject|source_groups)$/.test(key)
					? ""
					: all,
		)
		.replace(/'[^']*'|\b([a-z]+_[a-z_]+|dport|proto|cidrs)\b/g, (all, key) =>
			key && labelOf(key) ? `“${labelOf(key)}”` : all,
		)
		.replace(/^./, (first) => first.toUpperCase());
}
