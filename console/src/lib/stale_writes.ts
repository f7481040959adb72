// Keeps a form from undoing a change that someone else has made since it was opened.
import { get, write, writeCount } from "./api";
import { identifierAsWords } from "./format";

export interface Tagged {
	etag?: string;
}

/** A read of this path gives each object its `etag`. */
export const withTags = (path: string) => `${path}?etags=true`;

/** The appliance refuses the write if the object is no longer as in `seen`. */
export const writeIfUnchanged = (seen: Tagged, method: string, path: string, body?: unknown) =>
	write(method, path, body, seen.etag ? { "if-match": seen.etag } : {});

/**
 * Returns the current state of an item of a list, to which `changes` can be applied. Fails if someone else has changed
 * one of the same fields. No read shows a secret, so a new secret conflicts with every other change.
 */
export async function baseForChanges<T extends Tagged>(listPath: string, idField: keyof T, seen: T, changes: object) {
	const now = (await get<T[]>(withTags(listPath))).find((each) => each[idField] === seen[idField]);
	if (!now) throw new Error("Someone else has deleted this since you opened the form. Nothing was saved.");
	const contested = Object.entries(changes).flatMap(([name, wanted]) => {
		const current = JSON.stringify(now[name as keyof T]);
		const isFree = name in seen && [seen[name as keyof T], wanted].some((each) => JSON.stringify(each) === current);
		return now.etag === seen.etag || isFree ? [] : [identifierAsWords(name)];
	});
	if (!contested.length) return now;
	writeCount.set(writeCount.value + 1);
	throw new Error(
		`Someone else has made a change that conflicts with yours (${contested.join(", ")}). Nothing was saved. ` +
			"Close this form and open it again to see the current values.",
	);
}
