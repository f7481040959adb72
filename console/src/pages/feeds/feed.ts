// Defines a feed as the API shows it, and encodes a file for upload.
import { withQuery } from "../../lib/api";
import type { Feed, FeedVersion } from "../../lib/api_types";

/** Base64 makes this the largest file that fits into a request of 32 MiB. */
const UPLOAD_MAX_MIB = 23;

export const FEEDS_REFRESH_MS = 2000;
export const STATE_TONES = { downloading: "info", current: "good", held: "warn", stale: "warn", empty: "bad" } as const;

export const apiPathOf = (name: string) => `feeds/${encodeURIComponent(name)}`;
export const pageOf = (name: string) => withQuery("/feeds", { name });
export const isUploaded = (feed: Feed) => feed.source === "upload";
export const entryCount = (version: FeedVersion) => version.networks + version.hostnames;

export function base64Of(file?: File) {
	return new Promise<string>((resolve, reject) => {
		if (!file) throw new Error("Choose a file.");
		if (file.size > UPLOAD_MAX_MIB * 2 ** 20)
			throw new Error(`The file is larger than ${UPLOAD_MAX_MIB} MiB. Serve it at a URL instead.`);
		const reader = new FileReader();
		reader.onload = () => resolve(String(reader.result).split(";base64,")[1] ?? "");
		reader.onerror = () => reject(new Error("The file cannot be read. If it has changed, choose it again."));
		reader.readAsDataURL(file);
	});
}
