// Merges a text with the revisions that were written after its base, and asks about each conflict.
import { post } from "../../lib/api";
import type { PolicyConflict, PolicyMerge } from "../../lib/api_types";
import { Notice } from "../../ui/states";
import { asBase, loadDocumentModule } from "./draft";
import type { Reviewed } from "./way_forward";

const LOST_COMMENTS_MAX = 5;

type Side = "mine" | "theirs";
/** The side that wins each conflict, by its sentence. */
export type Choices = Record<string, Side>;

export interface Merge extends PolicyMerge {
	text: string;
	/** It is null if the text is too large to tell, and has no comment at all. */
	lostComments: string[] | null;
	keptMine: string[];
}

const keptMineOf = (choices: Choices) => Object.keys(choices).filter((what) => choices[what] === "mine");

export async function loadMerge(
	draft: Reviewed,
	theirs: string,
	choices: Choices,
	signal: AbortSignal,
): Promise<Merge> {
	const { text: mine, base, baseRevision } = draft;
	const keptMine = keptMineOf(choices);
	const origin = base === undefined ? { base_revision: baseRevision } : { base };
	const merge = await post<PolicyMerge>("policy/merge", { ...origin, mine, theirs, keep_mine: keptMine }, signal);
	const { document, merged_lines } = merge;
	if (merged_lines === null) return { ...merge, keptMine, text: document, lostComments: [] };
	if (!asBase(merged_lines)) return { ...merge, keptMine, text: document, lostComments: null };
	const { withComments } = await loadDocumentModule();
	return { ...merge, keptMine, ...withComments(document, [merged_lines, theirs, mine], base) };
}

/** Whether every conflict has an answer, and the text follows those answers. */
export const isDecided = ({ conflicts, keptMine }: Merge, choices: Choices) =>
	conflicts.every(({ what }) => choices[what] && (choices[what] === "mine") === keptMine.includes(what));

interface Props {
	merge: Merge;
	revision: number;
	choices: Choices;
	onChoose(choices: Choices): void;
}

function Conflict({ conflict, revision, choices, onChoose }: Props & { conflict: PolicyConflict }) {
	const { what } = conflict;
	const option = (side: Side, label: string) => (
		<div class="stack tight">
			<label class="checkbox">
				<input
					type="radio"
					name={what}
					checked={choices[what] === side}
					onChange={() => onChoose({ ...choices, [what]: side })}
				/>
				{label}
			</label>
			{conflict[side] ? <pre>{conflict[side]}</pre> : <p class="muted">It is deleted.</p>}
		</div>
	);
	return (
		<fieldset class="conflict">
			<legend>{what}</legend>
			<div class="grid pair">
				{option("theirs", `Keep revision ${revision}`)}
				{option("mine", "Use your version")}
			</div>
		</fieldset>
	);
}

export const reopenedBy = (merge: Merge | undefined, revision: number) =>
	merge?.reopened.map(
		({ closed_by, sentence }) =>
			`Closed by ${closed_by === "mine" ? "your change" : `revision ${revision}`}: ${sentence}`,
	) ?? [];

export const Reopened = ({ sentences }: { sentences: string[] }) =>
	sentences.length ? (
		<Notice tone="warn">
			The merge opens traffic that one side has closed.
			{sentences.map((sentence) => (
				<p key={sentence} class="small">
					{sentence}
				</p>
			))}
		</Notice>
	) : null;

export function MergeNotices(props: Props) {
	const { merge, revision, choices } = props;
	const { conflicts, lostComments } = merge;
	return (
		<>
			<Notice tone={conflicts.length ? "warn" : "info"}>
				Your change is merged with revision {revision}
				{conflicts.length ? ", except for these conflicts. Choose a side for each." : "."}
			</Notice>
			{conflicts.map((conflict) => (
				<Conflict key={conflict.what} {...props} conflict={conflict} />
			))}
			{isDecided(merge, choices) && !merge.complete && (
				<Notice tone="info">The merge may open traffic that one side has closed. Check the YAML.</Notice>
			)}
			{isDecided(merge, choices) && lostComments?.length !== 0 && (
				<Notice tone="warn">
					{lostComments
						? `The merged text lacks these comments:\n${lostComments.slice(0, LOST_COMMENTS_MAX).join("\n")}${lostComments.length > LOST_COMMENTS_MAX ? "\n…" : ""}`
						: "The merged text has no comments, because the policy is too large to keep them."}
				</Notice>
			)}
		</>
	);
}
