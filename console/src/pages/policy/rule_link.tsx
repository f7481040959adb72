// Links to the rule or default action that decided about a connection.
import { withQuery } from "../../lib/api";

/** The appliance puts this rule before the rules of a group with `threat_action: deny`. */
export const THREAT_RULE = "__threat_intel";

/** `revision` is the revision that decided, if it can differ from the current one. */
export function RuleLink({ group, rule, revision }: { group?: string; rule?: string; revision?: number }) {
	if (!group) return <span class="muted">–</span>;
	if (!rule && group === "default") return <a href="/policy">default policy</a>;
	if (rule === THREAT_RULE) return <a href={withQuery("/threats", { q: group })}>{group} (threat feed)</a>;
	return (
		<a href={withQuery("/policy", { group, rule, revision })}>{rule ? `${group}/${rule}` : `${group} (no rule)`}</a>
	);
}
