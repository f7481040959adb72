// Chooses the place of a new group, rule or port forward.
//
// 1. A group precedes the first group whose clients it singles out.
// 2. A deny precedes the first rule that lets traffic pass. If audit mode lets its own traffic pass, it follows the
//    other denies, because it would override them.
// 3. Anything else comes last, but before a rule that decides everything.
// 4. If the appliance objects to a group or an allow at that place, it moves up until the objection ends.
import type { Mapping } from "../../../document/values";
import type { PolicyDiagnostic } from "../../../lib/api_types";
import { clientsOf, isNarrower } from "./addresses";
import { type Item, inOrder, inserted, listAt, type Path, valueAt } from "./edits";

type Validate = (policy: Mapping) => Promise<PolicyDiagnostic[]>;

const isEnabled = (item: Item) => item.enabled !== false;
const denies = (item: Item) => /^(deny|reject)$/i.test(item.action ?? "");
const isAudit = (mode: unknown) => /^audit$/i.test(String(mode));
const matchesEverything = (item: Item) => "match" in item && !Object.keys(item.match ?? {}).length;

function firstRank(items: Item[], isWanted: (item: Item, rank: number) => boolean) {
	const rank = items.findIndex((item, rank) => isEnabled(item) && isWanted(item, rank));
	return rank < 0 ? items.length : rank;
}

const orderedAt = (policy: Mapping, list: Path) => inOrder(listAt(policy, list)).map(({ item }) => item);

/** In an enforcing group, a deny in audit mode only reports, unless it has `allow_in_audit`. */
function ruleTests(policy: Mapping, list: Path) {
	const groupMode = list.length > 1 && valueAt(policy, [...list.slice(0, -1), "mode"]);
	const isAudited = (item: Item) => denies(item) && isAudit(item.mode ?? groupMode);
	const onlyReports = (item: Item) => isAudited(item) && !isAudit(groupMode) && item.allow_in_audit !== true;
	return {
		opensNothing: (item: Item) => denies(item) && (!isAudited(item) || onlyReports(item)),
		decidesEverything: (item: Item) => matchesEverything(item) && !onlyReports(item),
	};
}

/** Returns the rank after the denies at the top. A rule there opens nothing that they block. */
export function rankAfterDenies(policy: Mapping, list: Path) {
	const { decidesEverything } = ruleTests(policy, list);
	return firstRank(orderedAt(policy, list), (item) => !denies(item) || decidesEverything(item));
}

/** Applies the first three steps. */
function usualRank(policy: Mapping, list: Path, item: Item) {
	const items = orderedAt(policy, list);
	if ("sources" in item) {
		const clients = clientsOf(policy, item);
		return firstRank(items, (other) => isNarrower(clients, clientsOf(policy, other)));
	}
	const { opensNothing, decidesEverything } = ruleTests(policy, list);
	const end = firstRank(items, decidesEverything);
	if (!denies(item) || matchesEverything(item)) return end;
	if (opensNothing(item))
		return Math.min(
			end,
			firstRank(items, (other) => !opensNothing(other)),
		);
	const start = items.slice(0, end).map(opensNothing).lastIndexOf(true) + 1;
	return Math.min(
		end,
		firstRank(items, (other, rank) => rank >= start && !denies(other)),
	);
}

/** Returns the policy with the item. */
export async function placed(policy: Mapping, list: Path, item: Item, validate: Validate) {
	const usual = usualRank(policy, list, item);
	if (denies(item)) return inserted(policy, list, item, usual);
	const tryAt = async (rank: number) => {
		const next = inserted(policy, list, item, rank);
		const own = [...list, rank].map((key) => (typeof key === "number" ? `[${key}]` : `.${key}`)).join("");
		const all = (await validate(next)).filter(({ path }) => !path?.startsWith("tests"));
		const ownCount = all.filter(({ path }) => `.${path}`.startsWith(own)).length;
		const isValid = all.every(({ severity }) => severity !== "error");
		// An error hides all warnings, so it counts more than any number of them.
		return { next, rank, ownCount: isValid ? ownCount : Infinity, allCount: isValid ? all.length : Infinity };
	};
	const start = await tryAt(usual);
	let best = start.ownCount && usual ? await tryAt(0) : start;
	for (let end = usual; best.ownCount < start.ownCount && end - best.rank > 1;) {
		const middle = await tryAt((best.rank + end) >> 1);
		if (middle.ownCount <= best.ownCount) best = middle;
		else end = middle.rank;
	}
	// The item stays if it would only pass its problem on to another one.
	return (best.ownCount < start.ownCount && best.allCount < start.allCount ? best : start).next;
}
