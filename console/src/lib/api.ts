// Sends requests to the appliance's HTTP API.
import { sessionEnd, user } from "./session";
import { Store } from "./store";

const SHORT_TIMEOUT_MS = 20_000;
const LONG_TIMEOUT_MS = 180_000;
/** These reads can be as slow as a write, because their size grows with the policy or the flow table. */
const LARGE_READS = /^(flows|policy(?!\/status))/;
const CLOCK_TOLERANCE_MS = 2000; // The Date header has whole seconds.

export class ApiError extends Error {
	/** The status is 0 if the appliance did not answer. */
	constructor(
		message: string,
		readonly status: number,
		readonly body?: unknown,
	) {
		super(message);
	}
}

interface Options {
	method?: string;
	/** A string is sent as YAML, and anything else as JSON. */
	body?: unknown;
	headers?: Record<string, string>;
	signal?: AbortSignal;
}

let clockOffsetMs = 0;
/** Returns the appliance's time, so that a wrong clock in the browser cannot falsify a countdown. */
export const nowMs = () => Date.now() + clockOffsetMs;

function followClock(response: Response) {
	const errorMs = Date.parse(response.headers.get("date") ?? "") - nowMs();
	if (errorMs > 0 || errorMs < -CLOCK_TOLERANCE_MS) clockOffsetMs += errorMs;
}

/** A path without a leading slash is relative to /api/v1. */
export async function request(path: string, { method = "GET", body, headers, signal }: Options = {}) {
	const isYaml = typeof body === "string";
	const timeout = AbortSignal.timeout(method === "GET" && !LARGE_READS.test(path) ? SHORT_TIMEOUT_MS : LONG_TIMEOUT_MS);
	const response = await fetch(path.startsWith("/") ? path : `/api/v1/${path}`, {
		method,
		body: isYaml ? body : JSON.stringify(body),
		headers: { "content-type": isYaml ? "application/yaml" : "application/json", ...headers },
		cache: "no-store", // The browser's cache would also make tabs wait for each other's requests.
		signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
	}).catch(() => {
		throw new ApiError("The appliance does not answer.", 0);
	});
	followClock(response);
	if (response.ok) return response;
	const refusal = await response.json().catch(() => undefined);
	if (response.status === 401) {
		if (user.value && !path.endsWith("-login")) sessionEnd.set(refusal?.error ?? "unknown");
		user.set(null);
	}
	throw new ApiError(
		refusal?.error ?? `The appliance answered with status ${response.status}.`,
		response.status,
		refusal,
	);
}

export const get = async <T>(path: string, signal?: AbortSignal): Promise<T> =>
	(await request(path, { signal })).json();

/** Sends a POST request that changes no record. */
export const post = async <T>(path: string, body: unknown, signal?: AbortSignal): Promise<T> =>
	(await request(path, { method: "POST", body, signal })).json();

/** Polled resources are read again when this number changes. */
export const writeCount = new Store(0);

export async function write(method: string, path: string, body?: unknown, headers?: Record<string, string>) {
	try {
		return await request(path, { method, body, headers });
	} catch (error) {
		if (error instanceof ApiError && [0, 502, 504].includes(error.status))
			error.message += " The change may still have taken effect. Check before you repeat it.";
		throw error;
	} finally {
		writeCount.set(writeCount.value + 1);
	}
}

export type Query = Record<string, string | number | null | undefined>;

/** Appends the parameters that have a value. */
export function withQuery(path: string, query: Query) {
	const pairs = Object.entries(query)
		.filter(([, value]) => value || value === 0)
		.map(([key, value]) => [key, String(value)]);
	return pairs.length ? `${path}?${new URLSearchParams(pairs)}` : path;
}
