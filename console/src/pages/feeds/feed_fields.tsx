// Provides the fields that define a feed, and turns their values into a request.
import { useState } from "preact/hooks";
import type { CatalogueEntry, Feed } from "../../lib/api_types";
import { duration } from "../../lib/format";
import { Checkbox, Field, FileField, Lines, Select, type Values } from "../../ui/form";
import { SEVERITIES } from "../threats/severity";
import { base64Of, isUploaded } from "./feed";

const FORMATS = {
	"": "Recognise it",
	...Object.fromEntries(
		"plain hosts adguard dnsmasq rpz csv json spamhaus abuse-ch taxii aws google azure github microsoft365"
			.split(" ")
			.map((name) => [name, name]),
	),
};
const INTERVALS_S = { 300: "5 minutes", 900: "15 minutes", 3600: "1 hour", 21600: "6 hours", 86400: "1 day" };
const SWITCHES = {
	include_subdomains: "Include subdomains: each listed name means its whole domain",
	keep_reserved: "Keep private, reserved and never-blocked networks",
	use_url_hosts: "Let rules match the hosts of listed URLs, which may serve others too",
};

const linesOf = (text = "") =>
	text
		.split("\n")
		.map((line) => line.trim())
		.filter(Boolean);

export const requestOf = async (values: Values, file?: File) => ({
	...(values.source === "url"
		? { url: values.url, headers: linesOf(values.headers), interval_secs: Number(values.interval) }
		: { content_base64: await base64Of(file) }),
	format: values.format || undefined,
	select: linesOf(values.select),
	include_subdomains: Boolean(values.include_subdomains),
	keep_reserved: Boolean(values.keep_reserved),
	use_url_hosts: Boolean(values.use_url_hosts),
	threat_severity: values.severity || undefined,
});

/** Returns the request for the touched fields of a stored feed. */
export async function changesOf(touched: Values, file?: File) {
	const changes: Record<string, unknown> = {};
	if (touched.source === "file" || touched.no_headers) changes.headers = [];
	if (touched.source === "file") changes.url = "";
	if (touched.url) changes.url = touched.url;
	if (touched.headers) changes.headers = linesOf(touched.headers);
	if (touched.interval) changes.interval_secs = Number(touched.interval);
	if (touched.severity) changes.threat_severity = touched.severity;
	if (touched.file) changes.content_base64 = await base64Of(file);
	if ("format" in touched) changes.format = touched.format || "auto";
	if ("select" in touched) changes.select = linesOf(touched.select);
	for (const name of Object.keys(SWITCHES)) if (name in touched) changes[name] = Boolean(touched[name]);
	return changes;
}

/** A catalogue entry gives the first values of a new feed. */
interface Origin {
	entry?: CatalogueEntry;
	feed?: Feed;
}

function UrlFields({ entry, feed }: Origin) {
	const hasUrl = feed && !isUploaded(feed);
	const intervalS = (feed ?? entry)?.interval_secs ?? 3600;
	return (
		<>
			<Field
				label="URL"
				name="url"
				type="url"
				defaultValue={entry?.url}
				placeholder={hasUrl ? `unchanged, at ${feed.source}` : "https://lists.example.com/blocked.txt"}
				required={!hasUrl}
				hint="The appliance shows only its scheme and host later, because a URL can contain a key."
			/>
			<div class="grid pair">
				<Lines
					label="Request headers"
					name="headers"
					placeholder={hasUrl ? "unchanged" : "Name: value"}
					hint={hasUrl ? "One on each line. They replace the stored ones." : "Optional, one on each line."}
				/>
				<Select
					label="Download every"
					name="interval"
					options={{ [intervalS]: duration(intervalS), ...INTERVALS_S }}
					initial={String(intervalS)}
				/>
			</div>
			{hasUrl && <Checkbox name="no_headers">Remove the stored request headers</Checkbox>}
		</>
	);
}

export function FeedFields({ entry, feed, onFile }: Origin & { onFile(file?: File): void }) {
	const hasFile = feed && isUploaded(feed);
	const [source, setSource] = useState(hasFile ? "file" : "url");
	const stored = feed ?? entry;
	return (
		<>
			<div class="grid pair">
				{!feed && (
					<Field
						label="Name"
						name="name"
						defaultValue={entry?.id}
						pattern="[a-z0-9][a-z0-9._\-]*"
						maxLength={40}
						required
						hint="Lower-case letters, digits, dots, hyphens and underscores."
					/>
				)}
				<Select
					label="Source"
					name="source"
					options={{ url: "URL", file: "File" }}
					initial={source}
					onChange={setSource}
				/>
			</div>
			{source === "url" ? (
				<UrlFields entry={entry} feed={feed} />
			) : (
				<FileField
					label="File"
					name="file"
					required={!hasFile}
					hint={hasFile ? "Only a change of the threat severity needs no file." : undefined}
					onChange={onFile}
				/>
			)}
			<div class="grid pair">
				<Lines
					label="Selection"
					name="select"
					defaultValue={feed?.select.join("\n")}
					placeholder="service=S3"
					hint="Optional, one KEY=VALUE on each line."
				/>
				<Select label="Format" name="format" options={FORMATS} initial={stored?.format} />
			</div>
			<div class="stack tight">
				<Select
					label="Threat severity"
					name="severity"
					options={{ ...(!feed && { "": "Default" }), none: "None", ...SEVERITIES }}
					initial={stored?.threat_severity}
				/>
				<p class="muted small">
					A severity makes this a threat feed.
					{!feed && " By default only the names threatfox, urlhaus and spamhaus_drop have one."}
				</p>
				{Object.entries(SWITCHES).map(([name, label]) => (
					<Checkbox key={name} name={name} initial={feed?.[name as keyof typeof SWITCHES]}>
						{label}
					</Checkbox>
				))}
			</div>
		</>
	);
}
