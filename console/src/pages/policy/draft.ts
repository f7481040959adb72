// Loads the text of a policy, and keeps the user's draft across page changes, reloads and an expired session.
import { request } from "../../lib/api";
import { Store } from "../../lib/store";
import { withoutUnsetKeys } from "./generated_yaml";

const STORAGE_KEY = "neuwerk-draft";
/** The appliance stores no longer text with a revision, and the browser has little more room for a draft. */
export const KEPT_CHARACTERS_MAX = 4 << 20;

/** The table and the forms parse the policy in the browser. */
export const PARSED_CHARACTERS_MAX = 512 << 10;

export interface Source {
	/** The editor's document becomes a string only on demand, because it can have many megabytes. */
	text: { length: number; toString(): string };
	/** For a draft, this is the revision from which it started. */
	revision: number;
	/** The text of that revision, unless it is too large to keep. */
	base?: string;
	/** The traffic that an earlier merge into this text has opened again. Applying it still needs consent. */
	reopened?: string[];
}

/** The YAML of an earlier revision has the policy under its last key. */
const documentIn = (record: string) => record.replace(/^.*?\ndocument:\s/s, "").replace(/^ {2}/gm, "");

/** Returns the YAML as it was written, or generated YAML for a policy that was written as JSON or is very large. */
export async function loadSource(signal: AbortSignal, revision?: number) {
	const path = revision ? `policy/history/${revision}` : "policy";
	let response = await request(`${path}?format=source`, { signal });
	const isGenerated = response.headers.get("content-type")?.includes("json");
	if (isGenerated) {
		await response.body?.cancel();
		response = await request(`${path}?format=yaml`, { signal });
	}
	const text = await response.text();
	return {
		text: isGenerated ? withoutUnsetKeys(revision ? documentIn(text) : text) : text,
		isGenerated,
		revision: revision ?? Number(response.headers.get("x-neuwerk-revision")),
	};
}

export const draft = new Store<Source | null>(JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "null"));

/** A draft that exceeds the browser's quota stays only in memory. The editor warns about that. */
function saveDraft() {
	sessionStorage.removeItem(STORAGE_KEY);
	const text = String(draft.value?.text);
	if (draft.value && text.length <= KEPT_CHARACTERS_MAX)
		sessionStorage.setItem(STORAGE_KEY, JSON.stringify({ ...draft.value, text }));
}

addEventListener("beforeunload", (event) => draft.value && event.preventDefault());
addEventListener("pagehide", saveDraft);
document.addEventListener("visibilitychange", saveDraft); // The browser can discard a hidden tab without an event.

export const asBase = (text: string) => (text.length <= PARSED_CHARACTERS_MAX ? text : undefined);

function failLoading(): never {
	throw new Error("The editor did not load. The appliance is unreachable or was upgraded. Reload the page.");
}

/** CodeMirror and the YAML library are larger than the rest of the console, so they load on first use. */
export const loadEditorModule = () => import("../../editor/editor").catch(failLoading);
export const loadDocumentModule = () => import("../../document/document").catch(failLoading);
