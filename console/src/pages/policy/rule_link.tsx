// Links to the rule or default action that decided about a connection.
import { withQuery } from "../../lib/api";

/** `revision` is the revision that decided, if it can differ from the current one. */
export function RuleLink({ group, rule, revision }: { group?: string; rule?: string; revision?: number }) {
	if (!group) return <span class="muted">–</span>;
	if (!rule && group === "default") return <a href="/policy/editor">default policy</a>;
	return (
		<a href={withQuery("/policy", { group, rule, revision })}>{rule ? `${group}/${rule}` : `${group} (no rule)`}</a>
	);
}
