// Formats numbers, times and protocol values for display.
const compactFormat = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
const exactFormat = new Intl.NumberFormat("en");
const timeFormat = new Intl.DateTimeFormat("en-GB", {
	day: "numeric",
	month: "short",
	hour: "2-digit",
	minute: "2-digit",
	second: "2-digit",
});
const PROTOCOLS: Record<number, string> = { 1: "icmp", 6: "tcp", 17: "udp", 58: "icmpv6" };
const TIME_UNITS_S = [
	["d", 86400],
	["h", 3600],
	["min", 60],
] as const;

export const exact = (value: number) => exactFormat.format(value);
export const dateAndTime = (timeMs: number) => timeFormat.format(timeMs);
export const compact = (value: number) => compactFormat.format(value);
export const plural = (count: number, noun: string) => `${exact(count)} ${noun}${count === 1 ? "" : "s"}`;
export const capitalised = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);
export const identifierAsWords = (name: string) => capitalised(name.replaceAll("_", " "));
export const protocolName = (number: number) => PROTOCOLS[number] ?? String(number);
export const service = (protocol: string, port?: number | null) =>
	port && !protocol.startsWith("icmp") ? `${protocol}/${port}` : protocol;

export const firstFew = (texts: unknown[], count: number) =>
	texts.slice(0, count).join(", ") + (texts.length > count ? ` and ${exact(texts.length - count)} more` : "");

/** A finding names at most this many of its clients. */
export const SAMPLE_COUNT = 8;
export const sampleOf = (clients: string[]) =>
	clients.join(", ") + (clients.length < SAMPLE_COUNT ? "" : " and perhaps others");

export function withUnit(value: number, unit: string) {
	const power = Math.min(4, Math.floor(Math.log10(Math.max(1, value)) / 3));
	return `${Number((value / 1000 ** power).toPrecision(3))} ${["", "k", "M", "G", "T"][power]}${unit}`;
}

export function duration(seconds: number) {
	const [unit, size] = TIME_UNITS_S.find(([, size]) => seconds >= size) ?? ["s", 1];
	return `${Math.round(seconds / size)} ${unit}`;
}
