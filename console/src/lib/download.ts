// Saves data as a file on the user's computer.
export function download(name: string, parts: BlobPart[]) {
	const href = URL.createObjectURL(new Blob(parts));
	Object.assign(document.createElement("a"), { href, download: name }).click();
	URL.revokeObjectURL(href);
}
