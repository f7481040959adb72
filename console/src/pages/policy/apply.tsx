// Reviews a draft or a proposal and applies it. The write fails if the policy changes after the review.
import { useState } from "preact/hooks";
import { ApiError, post, withQuery, write } from "../../lib/api";
import type { PolicyDiagnostic, PolicyLint, PolicyProposal } from "../../lib/api_types";
import { useLoad } from "../../lib/resource";
import { navigate } from "../../lib/router";
import { Field, Form, type Values } from "../../ui/form";
import type { Parent } from "../../ui/layout";
import { Loaded, Notice, toast, Warnings } from "../../ui/states";
import { CutNote } from "../../ui/table";
import { ConfirmTime, confirmSeconds, PendingNotice } from "./confirm_time";
import { asBase, loadSource } from "./draft";
import { withoutUnsetKeys } from "./generated_yaml";
import { type Choices, isDecided, loadMerge, type Merge, MergeNotices, Reopened, reopenedBy } from "./merge";
import { inConsoleWords, unreadWarnings } from "./messages";
import { Problems } from "./problems";
import { Effect, TextDiff } from "./review";
import { SourceNotice, useCurrentRevision } from "./status";
import { type Reviewed, replaceDraft, useRevisable, WayForward } from "./way_forward";

const PROBLEMS_MAX = 20;
/** A syntax error, a base that has left the history, too many conflicts, and too large a request. */
const MERGE_REFUSALS = [400, 404, 409, 413];

export const lint = (text: string, signal?: AbortSignal) => post<PolicyLint>("policy/lint", text, signal);

interface Review {
	current: Awaited<ReturnType<typeof loadSource>>;
	text: string;
	merge?: Merge;
	/** It is set if no merge is possible, so that the text would undo a later revision. */
	obstacle?: string;
}

/** Choices hold only for the revision that they were made against. */
type Chosen = { theirs: string; choices: Choices } | undefined;
const choicesFor = (chosen: Chosen, theirs: string) => (chosen?.theirs === theirs ? chosen.choices : {});

async function loadReview(props: Props, chosen: Chosen, signal: AbortSignal): Promise<Review> {
	const { text: written, base, baseRevision, isProposal } = props;
	const current = await loadSource(signal);
	const text = isProposal && current.isGenerated ? withoutUnsetKeys(written) : written;
	if (base === undefined ? current.revision === baseRevision : current.text === base) return { current, text };
	try {
		const merge = await loadMerge({ ...props, text }, current.text, choicesFor(chosen, current.text), signal);
		return { current, text: merge.text, merge };
	} catch (error) {
		if (!(error instanceof ApiError && MERGE_REFUSALS.includes(error.status))) throw error;
		const obstacle = `This text is based on revision ${baseRevision}, so it undoes the later changes. The merge failed: ${error.message}`;
		return { current, text, obstacle };
	}
}

/** Returns the reviewed text with the revision on which it now rests. It inherits what any merge has opened again. */
function rebased(props: Props, { current, text, merge, obstacle }: Review): Reviewed {
	const reopened = [...new Set([...(props.reopened ?? []), ...reopenedBy(merge, current.revision)])];
	return obstacle
		? { text, reopened, baseRevision: props.baseRevision, base: props.base }
		: { text, reopened, baseRevision: current.revision, base: asBase(current.text) };
}

async function apply(text: string, revision: number, reviewed: PolicyDiagnostic[], values: Values) {
	const { message } = values;
	const confirm = confirmSeconds(values.confirm);
	const { headers, body } = await write("PUT", withQuery("policy", { message, confirm, wait: "all" }), text, {
		"if-match": `"${revision}"`,
	});
	body?.cancel();
	const subject = `Revision ${headers.get("x-neuwerk-revision")}`;
	const lagging =
		headers.get("x-neuwerk-not-enforced-by") ??
		headers.get("x-neuwerk-pending-at") ??
		(headers.get("x-neuwerk-activation") === "pending" && "this node");
	const read = reviewed.map((problem) => problem.message);
	const warning = inConsoleWords(unreadWarnings(headers.get("x-neuwerk-warning") ?? "", read));
	if (lagging) toast(`${subject} is stored, but not yet enforced by ${lagging}.`, "warn");
	else if (headers.has("x-neuwerk-unchanged")) toast("The policy is unchanged, so there is no new revision.", "info");
	else
		toast(
			`${subject} is enforced${confirm ? " and awaits your confirmation" : ""}. ${warning}`,
			warning ? "warn" : "good",
		);
}

interface Props extends Reviewed {
	message?: string;
	isProposal?: boolean;
	onApplied(): void;
	onRevised?(next: Reviewed): void;
	onLeave?(): void;
}

interface StepProps {
	props: Props;
	review: Review;
	message: string;
	onMessage(message: string): void;
}

function ApplyForm({ props, review, problems, message, onMessage }: StepProps & { problems: PolicyDiagnostic[] }) {
	const { current, text, obstacle } = review;
	const reviewed = rebased(props, review);
	const edit = () => replaceDraft(reviewed) && navigate("/policy/editor");
	const consent = (label: string) => (
		<label key={current.revision + label} class="checkbox">
			<input type="checkbox" required />
			{label}
		</label>
	);
	return (
		<Form
			submit="Apply"
			actions={
				props.isProposal && (
					<button type="button" onClick={edit}>
						Open in the editor
					</button>
				)
			}
			onSubmit={(values) => apply(text, current.revision, problems, values).then(props.onApplied)}
		>
			<SourceNotice />
			<PendingNotice />
			{obstacle && consent(`Overwrite revision ${current.revision}. ${obstacle}`)}
			{Boolean(reviewed.reopened?.length) && consent("Open the traffic that one side has closed.")}
			<div class="grid pair">
				<Field
					label="Message"
					name="message"
					value={message}
					onInput={({ currentTarget }) => onMessage(currentTarget.value)}
					placeholder="Reason for the change"
				/>
				<ConfirmTime />
			</div>
		</Form>
	);
}

function Validated({ revise, children, ...step }: StepProps & Parent & { revise(next: Reviewed): void }) {
	const { props, review } = step;
	const { current, text } = review;
	// The YAML diff does not wait for the validation, which takes seconds for a large policy.
	const validation = useLoad(text, (signal) => lint(text, signal));
	const valid = validation.data?.valid;
	const problems = validation.data?.diagnostics.slice(0, PROBLEMS_MAX) ?? [];
	const reviewed = rebased(props, review);
	return (
		<>
			<Reopened sentences={reviewed.reopened ?? []} />
			<Loaded resource={validation}>
				{() => <Problems problems={problems} text={text} onFixed={(text) => revise({ ...reviewed, text })} />}
			</Loaded>
			<CutNote shown={PROBLEMS_MAX} total={validation.data?.diagnostics.length ?? 0} />
			{valid === false && <WayForward {...props} {...{ problems, revise, reviewed }} />}
			{valid && <Effect key={current.revision} text={text} />}
			<TextDiff from={current.text} to={text} />
			{children}
			{valid && <ApplyForm {...step} problems={problems} />}
		</>
	);
}

export function ReviewAndApply(given: Props) {
	const [props, revise] = useRevisable(given);
	const [chosen, setChosen] = useState<Chosen>();
	const [typed, setTyped] = useState<string>();
	const loaded = useLoad(props.text, (signal) => loadReview(props, chosen, signal));
	const latest = useCurrentRevision();
	const contentOf = (review: Review) => {
		const { current, merge } = review;
		const choices = choicesFor(chosen, current.text);
		const choose = (next: Choices) => {
			setChosen({ theirs: current.text, choices: next });
			loaded.reload();
		};
		const again = (
			<button type="button" onClick={loaded.reload}>
				Review again
			</button>
		);
		return (
			<>
				{merge && <MergeNotices {...{ merge, choices }} revision={current.revision} onChoose={choose} />}
				{(!merge || isDecided(merge, choices)) && (
					<Validated {...{ props, review, revise }} message={typed ?? props.message ?? ""} onMessage={setTyped}>
						{latest > current.revision && (
							<Notice tone="warn" actions={again}>
								Revision {latest} was written during this review.
							</Notice>
						)}
					</Validated>
				)}
			</>
		);
	};
	return <Loaded resource={loaded}>{contentOf}</Loaded>;
}

export function ProposalReview({
	proposal,
	message,
	onApplied,
}: {
	proposal: PolicyProposal;
	message: string;
	onApplied(): void;
}) {
	const { document: text, revision, notes } = proposal;
	return (
		<>
			<Warnings texts={notes.map(inConsoleWords)} />
			<ReviewAndApply text={text} baseRevision={revision} message={message} onApplied={onApplied} isProposal />
		</>
	);
}
