// Offers to review, download or discard the draft, which the table and the editor share.
import { useState } from "preact/hooks";
import { download } from "../../lib/download";
import { mayWritePolicy } from "../../lib/session";
import { useStore } from "../../lib/store";
import { Dialog, FormButton } from "../../ui/dialog";
import type { Parent } from "../../ui/layout";
import { Notice } from "../../ui/states";
import { UserName } from "../../ui/user_name";
import { ReviewAndApply } from "./apply";
import { draft, KEPT_CHARACTERS_MAX } from "./draft";
import { useRevisions } from "./status";
import { asDraft } from "./way_forward";

/** `onRevised` reports that the review has changed the draft. */
export function DraftBar({ onReset, onRevised, children }: Parent & { onReset(): void; onRevised?(): void }) {
	const edited = useStore(draft);
	const last = useRevisions().data?.[0];
	const [reviewed, setReviewed] = useState<string>();
	const reset = () => {
		draft.set(null);
		setReviewed(undefined);
		onReset();
	};
	return (
		<>
			{mayWritePolicy() && (
				<div class="row spread">
					<div class="row">{children}</div>
					<div class="row">
						{edited && (
							<button type="button" onClick={() => download("policy.yaml", [String(edited.text)])}>
								Download
							</button>
						)}
						{edited && (
							<FormButton label="Discard" title="Discard the draft" submit="Discard" isDangerous onSubmit={reset}>
								<p>Your changes are lost, and the current policy stays.</p>
							</FormButton>
						)}
						<button type="button" class="primary" disabled={!edited} onClick={() => setReviewed(String(edited?.text))}>
							Review changes
						</button>
					</div>
				</div>
			)}
			{edited && last && last.revision > edited.revision && (
				<Notice tone="warn">
					<UserName subject={last.author} /> wrote{" "}
					<a href={`/policy/history?revision=${last.revision}`}>revision {last.revision}</a> after you started this
					draft.
				</Notice>
			)}
			{edited && last?.source === "file" && (
				<Notice tone="warn">
					The policy comes from policy.file. The next version of that file replaces changes that you make here.
				</Notice>
			)}
			{edited && edited.text.length > KEPT_CHARACTERS_MAX && (
				<Notice tone="warn">Above 4 MiB, comments are not stored and a reload discards the draft.</Notice>
			)}
			{edited && reviewed !== undefined && (
				<Dialog title="Review changes" isPanel onClose={() => setReviewed(undefined)}>
					<ReviewAndApply
						text={reviewed}
						base={edited.base}
						baseRevision={edited.revision}
						reopened={edited.reopened}
						onRevised={(next) => {
							draft.set(asDraft(next));
							setReviewed(next.text);
							onRevised?.();
						}}
						onLeave={() => setReviewed(undefined)}
						onApplied={() => String(draft.value?.text) === reviewed && reset()}
					/>
				</Dialog>
			)}
		</>
	);
}
