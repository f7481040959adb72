// Parses the draft or the current policy for the table, and turns each edit into a new draft.
import { useMemo } from "preact/hooks";
import { isMapping, type Mapping } from "../../../document/values";
import { get, post } from "../../../lib/api";
import type { PolicyDiagnostic, PolicyTestRun, RulePage } from "../../../lib/api_types";
import { mayWritePolicy } from "../../../lib/session";
import { useStore } from "../../../lib/store";
import { lint } from "../apply";
import { asBase, draft, loadDocumentModule, loadSource } from "../draft";
import { listAt } from "./edits";
import { changeDraft } from "./undo";

export const TABLE_RULES_MAX = 2000;

const PLACE_IN_TEXT = /^E_\w+: (\S*\]\.)?| \(line \d+\)/g;

export interface EditedPolicy {
	policy: Mapping;
	/** The policy from which the draft started. */
	base: Mapping;
	/** The current policy, if it was written after the draft started. */
	later?: { revision: number; policy: Mapping };
	/** Returns the group and the rule that decide each test, or nothing for an invalid policy. */
	runTests(): Promise<PolicyTestRun["tests"]>;
	validate(next: Mapping): Promise<PolicyDiagnostic[]>;
	save(next: Mapping): void;
	/** Refuses an edit that makes the policy invalid. Failing tests wait for the review. */
	checkAndSave(next: Mapping): Promise<void>;
}

/** Returns null if the policy is too large for the table. */
export async function loadCurrent(signal: AbortSignal) {
	if ((await get<RulePage>("policy/rules?limit=1&consistency=local", signal)).total > TABLE_RULES_MAX) return null;
	const [yaml, source] = await Promise.all([loadDocumentModule(), loadSource(signal)]);
	return asBase(source.text) === undefined ? null : { yaml, source };
}
export type Current = NonNullable<Awaited<ReturnType<typeof loadCurrent>>>;

const errorOf = async (text: string) =>
	(await lint(text)).diagnostics.find(
		({ severity, message }) => severity === "error" && !message.startsWith("policy test"),
	);

function readPolicy({ yaml }: Current, text: string) {
	if (asBase(text) === undefined) throw new Error("It is too large.");
	const policy = yaml.parse(text).value;
	const hasItems = (parent: unknown, key: string) =>
		Array.isArray(listAt(parent, [key])) && listAt(parent, [key]).every(isMapping);
	if (
		isMapping(policy) &&
		["source_groups", "sets", "inbound", "inject", "tests"].every((key) => hasItems(policy, key)) &&
		listAt(policy, ["source_groups"]).every((group) => hasItems(group, "rules"))
	)
		return policy;
	throw new Error("A list is incomplete.");
}

/** A base that the table cannot show leaves the rows without marks. */
function readBase(current: Current, text: string | undefined) {
	try {
		return readPolicy(current, text ?? "");
	} catch {
		return undefined;
	}
}

export function useEditedPolicy(current: Current): EditedPolicy | Error {
	const stored = useStore(draft);
	return useMemo(() => {
		const from = (mayWritePolicy() && stored) || { ...current.source, base: current.source.text };
		const before = String(from.text);
		const keep = (text: string) => {
			if (draft.value !== stored) throw new Error("The draft has changed in the meantime. Repeat this change.");
			changeDraft(from, text);
		};
		const checkAndSave = async (next: Mapping) => {
			const text = current.yaml.patch(before, next);
			const error = await errorOf(text);
			if (error && !(await errorOf(before))) throw new Error(error.message.replace(PLACE_IN_TEXT, ""));
			keep(text);
		};
		try {
			const policy = readPolicy(current, before);
			const { revision, text } = current.source;
			const latest = revision > from.revision && readBase(current, text);
			return {
				policy,
				later: latest ? { revision, policy: latest } : undefined,
				runTests: () =>
					post<PolicyTestRun>("policy/test", before).then(
						({ tests }) => tests,
						() => [],
					),
				base: (before !== from.base && readBase(current, from.base)) || policy,
				validate: async (next: Mapping) => (await lint(current.yaml.patch(before, next))).diagnostics,
				save: (next: Mapping) => keep(current.yaml.patch(before, next)),
				checkAndSave,
			};
		} catch (error) {
			return error as Error;
		}
	}, [stored, current]);
}
