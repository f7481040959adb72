// Defines a feed as the API shows it, and encodes a file for upload.
import { withQuery } from "../../lib/api";

/** Base64 makes this the largest file that fits into a request of 32 MiB. */
const UPLOAD_MAX_MIB = 23;

export interface Omissions {
	count: number;
	examples: { position: number; what: string }[];
}
export interface Entry {
	entry: string;
	kind: "network" | "host" | "exception" | "url_host";
	tcp_ports: number[];
	udp_ports: number[];
	expires: string | null;
}
export interface Version {
	id: string;
	format: string;
	published: string | null;
	networks: number;
	hostnames: number;
	alert_only: number;
	ipv4_addresses: number;
	ipv6_sites: number;
	skipped: Omissions;
	ignored?: Omissions;
	reserved: Omissions;
	never_blocked: Omissions;
	warnings: string[];
	/** Only a preview and the enforced version of a single feed have this sample. */
	entries?: Entry[];
}
export interface Feed {
	name: string;
	/** The scheme and host of the URL, or "upload". */
	source: string;
	select: string[];
	include_subdomains: boolean;
	keep_reserved: boolean;
	use_url_hosts: boolean;
	interval_secs: number;
	threat_severity: string;
	state: "downloading" | "current" | "held" | "stale" | "empty";
	problem: string;
	last_attempt_at: string | null;
	last_success_at: string | null;
	next_attempt_at: string | null;
	age_secs: number | null;
	used_by: string[];
	unused: boolean;
	enforced: Version | null;
	held: Version | null;
}

export const FEEDS_REFRESH_MS = 2000;
export const STATE_TONES = { downloading: "info", current: "good", held: "warn", stale: "warn", empty: "bad" } as const;

export const apiPathOf = (name: string) => `feeds/${encodeURIComponent(name)}`;
export const pageOf = (name: string) => withQuery("/feeds", { name });
export const isUploaded = (feed: Feed) => feed.source === "upload";
export const entryCount = (version: Version) => version.networks + version.hostnames;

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
