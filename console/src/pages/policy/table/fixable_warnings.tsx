// Shows above the table the warnings that have a fix, and those about converted rules. A fix changes the draft.
import type { Mapping } from "../../../document/values";
import { plural } from "../../../lib/format";
import { useLoad } from "../../../lib/resource";
import { mayWritePolicy } from "../../../lib/session";
import { useStore } from "../../../lib/store";
import { lint } from "../apply";
import { draft } from "../draft";
import { Problems } from "../problems";
import type { Current } from "./edited_policy";
import { valueAt } from "./edits";
import { pathOf } from "./fix_edits";
import { changeDraft } from "./undo";

const SHOWN_MAX = 5;

/** No single edit closes an opening in the `match` of a converted rule, so its warning has no fix. */
const isConvertedMatch = (policy: Mapping, path: string) =>
	path.endsWith("].match") && valueAt(policy, [...pathOf(path).slice(0, -1), "x-converted"]) !== undefined;

export function FixableWarnings({ current: { source }, policy }: { current: Current; policy: Mapping }) {
	const from = useStore(draft) ?? { ...source, base: source.text };
	const text = String(from.text);
	const { data } = useLoad(mayWritePolicy() ? text : null, (signal) => lint(text, signal));
	const problems = data?.diagnostics.filter(({ fixes, path }) => fixes || isConvertedMatch(policy, path ?? "")) ?? [];
	return (
		<>
			<Problems problems={problems.slice(0, SHOWN_MAX)} text={text} onFixed={(fixed) => changeDraft(from, fixed)} />
			{problems.length > SHOWN_MAX && (
				<p class="muted">The list continues with {plural(problems.length - SHOWN_MAX, "more warning")}.</p>
			)}
		</>
	);
}
