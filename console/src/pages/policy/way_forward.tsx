// Offers the next step when a review cannot be applied: changing the tests that fail, or opening the editor.
import { useState } from "preact/hooks";
import type { Mapping } from "../../document/values";
import { post, withQuery } from "../../lib/api";
import type { PolicyDiagnostic, PolicyTestRun } from "../../lib/api_types";
import { plural } from "../../lib/format";
import { useLoad } from "../../lib/resource";
import { navigate } from "../../lib/router";
import { ActionButton } from "../../ui/form";
import { Loaded } from "../../ui/states";
import { Table } from "../../ui/table";
import { asBase, draft, loadDocumentModule, type Source } from "./draft";
import { type Failure, withoutTests, withTestsUpdated } from "./table/test_updates";

const PAGE_TESTS = 20;

/** A text, and the revision from which it started. */
export interface Reviewed {
	text: string;
	baseRevision: number;
	base?: string;
	reopened?: string[];
}

export const asDraft = ({ text, baseRevision, base, reopened }: Reviewed): Source => ({
	text,
	revision: baseRevision,
	base,
	reopened,
});

/** Returns false if the user prefers the present draft. */
export function replaceDraft(proposal: Reviewed) {
	if (draft.value && !confirm("Replace your policy draft with this proposal?")) return false;
	draft.set(asDraft(proposal));
	return true;
}

/** Lets a review replace its text. A draft changes too, so the new text outlasts the dialog. */
export function useRevisable<T extends Reviewed & { onRevised?(next: Reviewed): void }>(given: T) {
	const [revised, setRevised] = useState<{ original: string; next: Reviewed }>();
	const revise = given.onRevised ?? ((next: Reviewed) => setRevised({ original: given.text, next }));
	return [revised?.original === given.text ? { ...given, ...revised.next } : given, revise] as const;
}

interface Props {
	reviewed: Reviewed;
	problems: PolicyDiagnostic[];
	isProposal?: boolean;
	revise(next: Reviewed): void;
	onLeave?(): void;
}

function FailedTests({ reviewed, revise }: Props) {
	const { text } = reviewed;
	const run = useLoad(text, async (signal) => {
		const { tests } = await post<PolicyTestRun>("policy/test", text, signal);
		return tests.map((test, index) => ({ ...test, index })).filter((test) => !test.passed);
	});
	const button = (label: string, change: typeof withoutTests, failures: Failure[]) => {
		const action = async () => {
			const { parse, patch } = await loadDocumentModule();
			revise({ ...reviewed, text: patch(text, change(parse(text).value as Mapping, failures)) });
		};
		return <ActionButton action={action}>{label}</ActionButton>;
	};
	return (
		<Loaded resource={run}>
			{(failures) => (
				<div class="stack tight">
					<h3>The new policy fails {plural(failures.length, "test")}</h3>
					<p class="muted">If you intend the change, update each test to expect the new result, or remove it.</p>
					<Table
						label="Failing tests"
						rows={failures}
						pageRows={PAGE_TESTS}
						rowKey={(test) => test.index}
						columns={{ Test: (test) => <strong>{test.name}</strong>, Result: (test) => test.detail }}
						actions={(test) => (
							<>
								{button("Update the test", withTestsUpdated, [test])}
								{button("Remove the test", withoutTests, [test])}
							</>
						)}
					/>
					{failures.length > 1 && (
						<div class="row end">
							{button("Update all", withTestsUpdated, failures)}
							{button("Remove all", withoutTests, failures)}
						</div>
					)}
				</div>
			)}
		</Loaded>
	);
}

export function WayForward(props: Props) {
	const { reviewed, problems, isProposal, revise, onLeave } = props;
	const errors = problems.filter(({ severity }) => severity === "error");
	const edit = () => {
		if (!isProposal) revise(reviewed);
		else if (!replaceDraft(reviewed)) return;
		onLeave?.();
		navigate(withQuery("/policy/editor", { draft_line: errors[0]?.line }));
	};
	const failsTests = errors.some(({ message }) => message.startsWith("policy test"));
	return (
		<>
			{failsTests && asBase(reviewed.text) && <FailedTests {...props} />}
			<div class="row end">
				<button type="button" onClick={edit}>
					Correct it in the editor
				</button>
			</div>
		</>
	);
}
