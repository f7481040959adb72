// Rewords the appliance's messages, which also serve the command line, for the console.
import { capitalised } from "../../lib/format";
import { type Item, valueAt } from "./table/edits";
import { pathOf } from "./table/fix_edits";

const PAGES = { feed: "Feeds", threat: "Threats" };
const NOUNS = { source_groups: "Group", inbound: "Port forward", inject: "Injection rule", sets: "Set", tests: "Test" };
const CHOICES = { denied: "Also denied traffic", wildcards: "Wildcards", presets: "Presets" };

/** Names the page or the button in the place of a command or a flag. */
export const inConsoleWords = (message: string) =>
	message
		.replace(/`neuwerkctl feed approve [^`]*`/g, "approval on the page Feeds")
		.replace(/`neuwerkctl (feed|threat) [^`]*`/g, (_, noun: keyof typeof PAGES) => `the page ${PAGES[noun]}`)
		.replace(/--(denied|wildcards|presets) \(\w+=true\)/g, (_, flag: keyof typeof CHOICES) => `“${CHOICES[flag]}”`);

/** The browser joins the warning headers of a response by commas, which the warnings contain too. */
export const unreadWarnings = (joined: string, read: string[]) =>
	read
		.reduce((rest, message) => rest.replace(`, ${message}, `, ", \n, "), `, ${joined}, `)
		.split("\n")
		.map((part) => part.replace(/^[, ]+|[, ]+$/g, ""))
		.filter(Boolean)
		.join("\n");

/** Replaces a leading path, such as source_groups[0].rules[1].match, by the name of its item. */
export function withItemName(message: string, policy: unknown) {
	const [start, owner, list, rule] = /^((\w+)\[\d+\])(\.rules\[\d+\])?\S*: /.exec(message) ?? [];
	const nameAt = (path: string) => {
		const item = valueAt(policy, pathOf(path)) as Item | undefined;
		return item?.id ?? item?.name;
	};
	const noun = rule ? "Rule" : NOUNS[list as keyof typeof NOUNS];
	if (!start || !owner || !noun || nameAt(owner) === undefined) return message.replace(/^source_groups: /, "");
	const rest = message.slice(start.length);
	if (!rule && rest.startsWith(`${noun.toLowerCase()} '${nameAt(owner)}' `)) return capitalised(rest);
	return `${noun} ${nameAt(owner)}${rule ? `/${nameAt(owner + rule)}` : ""}: ${rest}`;
}
