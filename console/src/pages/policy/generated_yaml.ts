// Shortens the YAML that the appliance generates for a policy without a stored text, and finds rules in YAML.

const UNSET_IN_RULE = /^ {8}(priority|mode): ~\n/gm;
const UNSET_IN_MATCH = /^ {10}\w+: (~|\[\])\n/gm;
const MATCH = /^ {8}match:\n((?: {10}.*\n)+)/gm;

/**
 * Generated YAML lists every key of every rule. With 100,000 rules that exceeds the size limit of a request.
 * Never pass a user's text: there, an empty selector is a mistake that the appliance must reject.
 */
export const withoutUnsetKeys = (generated: string) =>
	generated.replace(UNSET_IN_RULE, "").replace(MATCH, (_block, keys: string) => {
		const set = keys.replace(UNSET_IN_MATCH, "");
		return `        match:${set ? `\n${set}` : " {}\n"}`;
	});

/** Searches each id after the previous one, and returns the line of the last one that it finds. */
export function lineOfIds(text: string, ids: string[]) {
	let position = 0;
	for (const id of ids) {
		const pattern = new RegExp(`\\bid: ["']?${id.replace(/\W/g, "\\$&")}["']?(?=[,}\\s])`, "g");
		pattern.lastIndex = position;
		if (pattern.test(text)) position = pattern.lastIndex;
	}
	return text.slice(0, position).split("\n").length;
}
