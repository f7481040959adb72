// Lists the fields of each form, and converts between their texts and the values of the policy.
import type { ComponentChildren } from "preact";
import { isMapping } from "../../../document/values";
import { type Item, valueAt, withValue } from "./edits";

export interface FieldSpec {
	/** The path in the item, which is also the name of the form control. */
	key: string;
	label: string;
	/** `words` is a list that is written without brackets if it has one entry. */
	type?: "list" | "names" | "words" | "flag";
	options?: Record<string, string>;
	/** Describes the chosen option below the list. */
	describe?(option: string): ComponentChildren;
	placeholder?: string;
	isRequired?: boolean;
	/** The form hides it until it has a value, or the user asks for more. */
	isRare?: boolean;
}

export interface Kind {
	noun: string;
	note?: string;
	fields: FieldSpec[];
	blank: Item;
	/** Throws for values that the appliance accepts, although they cancel each other. */
	check?(item: Item): void;
}

const ACTIONS = { allow: "Allow", deny: "Deny", reject: "Reject" };
const MODES = { enforce: "Enforce", audit: "Audit only" };
const NAMING: FieldSpec[] = [
	{ key: "id", label: "Name", isRequired: true },
	{ key: "description", label: "Description" },
];
const EXPIRY: FieldSpec = { key: "expires", label: "Expires", placeholder: "2030-01-31", isRare: true };

export const DEFAULTS: Kind = {
	noun: "default",
	blank: {},
	fields: [{ key: "default_policy", label: "Traffic that no group decides", options: ACTIONS }],
};

export const GROUP: Kind = {
	noun: "group",
	blank: { id: "", mode: "enforce", sources: {}, default_action: "deny" },
	fields: [
		...NAMING,
		{ key: "sources.cidrs", label: "Clients", type: "list", placeholder: "10.0.0.0/24, 10.1.0.7" },
		{ key: "mode", label: "Mode", options: MODES },
		{ key: "default_action", label: "If no rule matches", options: { ...ACTIONS, "": "Ask the next group" } },
		{ key: "threat_action", label: "Threat feeds", options: { "": "Alert", deny: "Deny" } },
		{ key: "sources.ips", label: "Single addresses", type: "list", isRare: true },
		{ key: "sources.sets", label: "Sets of clients", type: "names", isRare: true },
		{ key: "any_resolver", label: "Clients may use another resolver", type: "flag", isRare: true },
	],
};

export const RULE: Kind = {
	noun: "rule",
	note: "An empty field matches everything. Networks, sets and addresses are alternatives. An allow with hostnames and networks needs both to match. A new deny with both becomes two rules, so that it blocks each. Separate several values by commas.",
	blank: { id: "", action: "allow", match: {} },
	fields: [
		...NAMING,
		{ key: "action", label: "Action", options: ACTIONS },
		{ key: "match.hosts", label: "Hostnames", type: "names", placeholder: "*.example.com, @pypi" },
		{ key: "match.dst_cidrs", label: "Networks", type: "list", placeholder: "192.0.2.0/24" },
		{ key: "match.dst_sets", label: "Sets of destinations", type: "names" },
		{ key: "match.proto", label: "Protocols", type: "words", placeholder: "tcp, udp" },
		{ key: "match.dst_ports", label: "Ports", type: "list", placeholder: "443, 8000-8099" },
		{ key: "match.dst_ips", label: "Single addresses", type: "list", isRare: true },
		{ key: "match.dst_port_sets", label: "Sets of ports", type: "names", isRare: true },
		{ key: "match.src_ports", label: "Source ports", type: "list", isRare: true },
		{ key: "match.icmp_types", label: "ICMP types", type: "list", placeholder: "8 is ping", isRare: true },
		{ key: "mode", label: "Mode", options: { "": "As the group", ...MODES }, isRare: true },
		EXPIRY,
		{ key: "allow_in_audit", label: "An audited deny allows its traffic", type: "flag", isRare: true },
		{ key: "allow_without_sni", label: "Allow TLS without a server name", type: "flag", isRare: true },
		{ key: "allow_private_answers", label: "Wildcards and feeds open private addresses", type: "flag", isRare: true },
		{ key: "match.internal", label: "Traffic between inside networks", type: "flag", isRare: true },
		{ key: "match.asymmetric", label: "Requests may take another router", type: "flag", isRare: true },
	],
};

export const HTTP_FIELDS: FieldSpec[] = [
	{ key: "match.tls.http.request.methods", label: "HTTP methods", type: "names", placeholder: "GET, HEAD" },
	{ key: "match.tls.http.request.path.prefix", label: "Path prefixes", type: "names", placeholder: "/docs/" },
	{ key: "match.tls.http.request.headers.require_absent", label: "Absent headers", type: "names", isRare: true },
];

export const SET: Kind = {
	noun: "set",
	blank: { id: "" },
	fields: [
		...NAMING,
		{ key: "entries", label: "Addresses and hostnames, or ports", type: "names" },
		{ key: "feeds", label: "Feeds", type: "names" },
	],
};

export const FORWARD: Kind = {
	noun: "port forward",
	note: "Only the sources and the sets of sources can connect. Write any as the source to admit every address.",
	blank: { id: "", proto: "tcp" },
	check({ from = [], from_sets = [] }) {
		const sources = [from, from_sets].flat();
		if (!sources.length) throw new Error("Enter the sources or a set of sources, or write any for every address.");
		if (sources.length > 1 && [from].flat().some((source) => /^any$/i.test(String(source))))
			throw new Error("The source any includes all others, so they restrict nothing. Remove one or the other.");
	},
	fields: [
		...NAMING,
		{ key: "proto", label: "Protocols", type: "words" },
		{ key: "ports", label: "Public ports", type: "list", placeholder: "443" },
		{ key: "forward_to", label: "Inside host", placeholder: "10.0.0.5:8443" },
		{ key: "from", label: "Sources", type: "list", placeholder: "198.51.100.0/24" },
		{ key: "from_sets", label: "Sets of sources", type: "names" },
		{ key: "to", label: "Public addresses", type: "list", isRare: true },
		{ key: "action", label: "Action", options: { "": "Allow", deny: "Deny" }, isRare: true },
		EXPIRY,
	],
};

export const INJECTION: Kind = {
	noun: "secret injection rule",
	note: "Store the secret with neuwerkctl secret set --host. A rule of one of the groups must intercept the hosts.",
	blank: { id: "" },
	fields: [
		...NAMING,
		{ key: "secret", label: "Name of the stored secret", isRequired: true },
		{ key: "placeholder", label: "Placeholder", isRequired: true },
		{ key: "hosts", label: "Hostnames", type: "names", placeholder: "api.example.com", isRequired: true },
		{ key: "groups", label: "Groups", type: "names", isRequired: true },
		{ key: "headers", label: "Headers", type: "names", placeholder: "authorization", isRare: true },
	],
};

export const TEST: Kind = {
	noun: "test",
	blank: { name: "", from: "", to: "", proto: "tcp", dport: 443, expect: "allow" },
	fields: [
		{ key: "name", label: "Name", isRequired: true },
		{ key: "from", label: "Client", isRequired: true },
		{ key: "to", label: "Address, hostname or URL", isRequired: true },
		{ key: "proto", label: "Protocol" },
		{ key: "dport", label: "Port", type: "words" },
		{ key: "expect", label: "Expected result", options: ACTIONS },
		{ key: "rule", label: "Rule that must decide" },
	],
};

/** These keys have no field, but a table can show them. */
const OTHER_LABELS = {
	dns_hostname: "Hostname pattern",
	src_port_sets: "Sets of source ports",
	icmp_codes: "ICMP codes",
	"tls.mode": "TLS",
	"tls.sni": "Server name",
	"tls.sni.exact": "Server name",
	"tls.sni.regex": "Server name pattern",
	kubernetes: "Kubernetes",
	address: "Resolves to",
	method: "HTTP method",
	sport: "Source port",
	inbound: "Inbound",
	forward_to: "Inside host",
	priority: "Priority",
};

/** Returns the form's words for a key and its value. The key lacks the prefix `match` or `sources`. */
export function termsOf(kind: Kind, key: string): Pick<FieldSpec, "label" | "options"> {
	const field = [...kind.fields, ...HTTP_FIELDS].find((each) => each.key.replace(/^(match|sources)\./, "") === key);
	return field ?? { label: new Map(Object.entries(OTHER_LABELS)).get(key) ?? key };
}

export const wordsOf = (text = "") => text.split(/[\s,;]+/).filter(Boolean);
/** An entry of a set can be an object, with an expiry time. */
const wordOf = (entry: unknown) => String(isMapping(entry) ? entry.value : entry);

export function textOf(item: Item, { key, type }: FieldSpec) {
	const value = valueAt(item, key.split("."));
	if (type === "flag") return value ? "on" : "";
	return [value ?? []]
		.flat()
		.map(wordOf)
		.join(", ")
		.replace(/[\r\n]+/g, " ")
		.trim();
}

function typedValue(text: string, { type }: FieldSpec, old: unknown) {
	if (!text || !type) return text || undefined;
	if (type === "flag") return true;
	const known = new Map([old ?? []].flat().map((entry) => [wordOf(entry), entry]));
	const entries = wordsOf(text).map(
		(word) => known.get(word) ?? (type !== "names" && /^\d+$/.test(word) ? Number(word) : word),
	);
	return type === "words" && entries.length === 1 ? entries[0] : entries;
}

/** Only changed fields are written, and keys without a field stay. */
export function withForm(item: Item, fields: FieldSpec[], values: Record<string, string>) {
	let changed = item;
	for (const field of fields) {
		const [path, text] = [field.key.split("."), values[field.key] ?? ""];
		if (text === textOf(item, field)) continue;
		changed = withValue(changed, path, typedValue(text, field, valueAt(item, path)));
		// The appliance refuses an empty HTTP selector.
		while (path.pop() && path.includes("http") && !Object.keys(valueAt(changed, path) ?? {}).length)
			changed = withValue(changed, path, undefined);
	}
	return changed;
}
