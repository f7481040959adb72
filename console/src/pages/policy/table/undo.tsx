// Changes the draft from the table, and offers to take each change back.
import { useStore } from "../../../lib/store";
import { draft, type Source } from "../draft";

const STEPS_MAX = 50;

let steps: (Source | null)[] = [];
/** A change from elsewhere, such as the editor, ends the steps. */
let latest: Source | null = null;

/** `from` is the draft, or else the current policy. */
export function changeDraft(from: Source, text: string) {
	steps = [...(draft.value === latest ? steps : []), draft.value].slice(-STEPS_MAX);
	latest = text === from.base ? null : { ...from, text };
	draft.set(latest);
}

export function forgetSteps() {
	steps = [];
}

export function UndoButton() {
	const undo = () => {
		latest = steps.pop() ?? null;
		draft.set(latest);
	};
	return useStore(draft) === latest && steps.length ? (
		<button type="button" onClick={undo}>
			Undo
		</button>
	) : null;
}
