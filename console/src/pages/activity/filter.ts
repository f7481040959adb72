// Parses and applies the filter line. Conditions with the same key are alternatives; all others must hold together.
import type { Row } from "./row";

export interface Condition {
	/** A word without a key is searched in all fields. */
	key: string;
	value: string;
	isNegated: boolean;
}

const FIELDS: Record<string, (row: Row) => string[]> = {
	client: (row) => row.clients,
	workload: (row) => row.workloads ?? [],
	host: (row) => [row.hostname, row.addressName ?? "", row.address],
	port: (row) => [String(row.port ?? "")],
	proto: (row) => [row.protocol],
	group: (row) => [row.group],
	rule: (row) => [row.rule, `${row.group}/${row.rule}`],
};

/** The appliance keeps an international name in its ASCII form. */
export function asciiName(value: string) {
	if (!/[^ -~]/.test(value)) return value;
	try {
		return value.replace(/[^*.].*/, (name) => new URL(`http://${name}`).hostname);
	} catch {
		return value;
	}
}

export const parseFilter = (text: string): Condition[] =>
	[...text.toLowerCase().matchAll(/(?=\S)(?:(\w+)(!?)=|(-))?(?:"([^"]*)"|(\S*))/g)]
		.map(([, key = "", not, minus, quoted, bare]) => ({
			key,
			value: (key === "host" ? asciiName : String)(quoted ?? bare ?? ""),
			isNegated: Boolean(not || minus),
		}))
		.filter(({ value }) => value);

/** Returns the bits of an address as text. The first character is the IP version. */
function bitsOf(address: string) {
	const bits = (numbers: number[], width: number) =>
		numbers.map((number) => number.toString(2).padStart(width, "0")).join("");
	if (/^\d+(\.\d+){3}$/.test(address)) return `4${bits(address.split(".").map(Number), 8)}`;
	if (!/^[\da-f]*:[\da-f]*:[\da-f:]*$/.test(address)) return "";
	const [head = "", tail = ""] = address.split("::").map((half) =>
		bits(
			half.split(":").map((group) => Number(`0x0${group}`)),
			16,
		),
	);
	return `6${head.padEnd(128 - tail.length, "0")}${tail}`;
}

export const isNetwork = (value: string) => bitsOf(value.replace(/\/\d+$/, "")) !== "";

/** Returns the test for the addresses of a network. A network can be a single address. */
export function isInNetwork(network: string) {
	const [first = "", length = 128] = network.split("/");
	const prefix = bitsOf(first).slice(0, 1 + Number(length));
	return (address: string) => bitsOf(address).startsWith(prefix);
}

/** The appliance resolves the labels of a search in the history. */
export function problemOf(conditions: Condition[], takesLabels = false) {
	for (const { key, value } of conditions) {
		if (key && !Object.hasOwn(FIELDS, key))
			return `"${key}" is not a filter key. Use ${Object.keys(FIELDS).join(", ")}.`;
		if (key === "client" && !takesLabels && !isNetwork(value))
			return `"${value}" is not an address, a network or the label of a recent client.`;
		if (key === "port" && !/^\d+$/.test(value)) return `"${value}" is not a port number.`;
	}
	return "";
}

function textMatcher({ key, value }: Condition): (text: string) => boolean {
	const ascii = asciiName(value);
	if (!key) return (text) => text.includes(value) || text.includes(ascii);
	if (value.startsWith("*.")) return (text) => text.endsWith(value.slice(1));
	return isNetwork(value) ? isInNetwork(value) : (text) => text === value;
}

const allFields = (row: Row) => [
	`${row.hostname} ${row.address} ${row.clients} ${row.protocol}/${row.port ?? ""} ${row.group}/${row.rule} ${row.detail}`,
	row.addressName ?? "",
	...row.clients.map((client) => row.labels?.[client] ?? ""),
	...(row.workloads ?? []),
	row.reason ? `tls_deny ${row.reason}` : "",
];

export function filterRows(rows: Row[], conditions: Condition[]) {
	const alternatives = new Map<unknown, ((row: Row) => boolean)[]>();
	for (const condition of conditions) {
		const { key, isNegated } = condition;
		const [textsOf, matches] = [FIELDS[key] ?? allFields, textMatcher(condition)];
		const test = (row: Row) => textsOf(row).some((text) => matches(text.toLowerCase())) !== isNegated;
		const id = key && !isNegated ? key : condition;
		alternatives.set(id, [...(alternatives.get(id) ?? []), test]);
	}
	const required = [...alternatives.values()];
	const matches = (row: Row) => required.every((tests) => tests.some((test) => test(row)));
	// A row shows, and acts on, only the clients that the filter selects. Its count covers the others too.
	return rows.flatMap((row) => {
		if (row.clients.length < 2) return matches(row) ? [row] : [];
		const clients = row.clients.filter((client) => matches({ ...row, clients: [client] }));
		return clients.length
			? [{ ...row, clients, amount: clients.length < row.clients.length ? Number.NaN : row.amount }]
			: [];
	});
}

/** Returns the value that every matching row has for a key. The appliance can then filter before it limits the list. */
export function requiredValue(conditions: Condition[], key: string) {
	const [first, second] = conditions.filter((condition) => condition.key === key && !condition.isNegated);
	return first && !second ? first.value : "";
}
