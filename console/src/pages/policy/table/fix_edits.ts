// Applies the edits with which the appliance fixes a warning.
import type { Mapping } from "../../../document/values";
import type { PolicyEdit } from "../../../lib/api_types";
import { inOrder, listAt, moved, type Path, removed, withValue } from "./edits";

export const pathOf = (text = ""): Path =>
	(text.match(/[\w-]+/g) ?? []).map((key) => (/^\d/.test(key) ? Number(key) : key));

function withEdit(policy: Mapping, edit: PolicyEdit): Mapping {
	const path = pathOf(edit.path);
	if (typeof path.at(-1) !== "number") return withValue(policy, path, edit.value);
	const list = path.slice(0, -1);
	const rankOf = (item: Path) => inOrder(listAt(policy, list)).findIndex(({ index }) => index === item.at(-1));
	const rank = rankOf(path);
	if (edit.op === "remove") return removed(policy, list, rank);
	const next = rankOf(pathOf(edit.before));
	return moved(policy, list, rank, next > rank ? next - 1 : next);
}

export const withEdits = (policy: Mapping, edits: PolicyEdit[]) => edits.reduce(withEdit, policy);
