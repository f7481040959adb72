// Loads data for a component, once or periodically.
//
// The console polls and opens no event stream. A browser allows six HTTP/1.1 connections to one host, so six tabs with
// a stream would block all others.
import { useEffect, useState } from "preact/hooks";
import { type ApiError, get, writeCount } from "./api";
import { useStore } from "./store";

/** After a slow request the pause is this many times its duration, which limits the load on a busy appliance. */
const SLOW_REQUEST_FACTOR = 4;
const PAUSE_MAX_MS = 30_000;

export interface Resource<T> {
	/** The last answer stays available while later requests fail. */
	data?: T;
	error?: ApiError;
	reload(): void;
}

interface Schedule {
	everyMs?: number;
	isPaused?: boolean;
}

/** Loads again when `key` changes, and loads nothing while it is null. A hidden tab does not poll. */
export function useLoad<T>(
	key: string | null,
	load: (signal: AbortSignal) => Promise<T>,
	{ everyMs, isPaused }: Schedule = {},
): Resource<T> {
	const [state, setState] = useState<{ key?: string; data?: T; error?: ApiError }>({});
	const [attempt, setAttempt] = useState(0);
	const writes = useStore(writeCount);
	const current = state.key === key ? state : {};
	useEffect(() => {
		if (key === null || (isPaused && current.data)) return;
		const controller = new AbortController();
		const { signal } = controller;
		let timer = 0;
		const whenVisible = () =>
			document.hidden ? document.addEventListener("visibilitychange", run, { once: true, signal }) : run();
		const run = async () => {
			const startMs = performance.now();
			const outcome = await load(signal).then(
				(data) => ({ data }),
				(error: ApiError) => ({ error }),
			);
			if (signal.aborted) return;
			setState((old) => ({ key, data: old.key === key ? old.data : undefined, ...outcome }));
			const backoffMs = Math.min(PAUSE_MAX_MS, SLOW_REQUEST_FACTOR * (performance.now() - startMs));
			if (everyMs && !isPaused) timer = setTimeout(whenVisible, Math.max(everyMs, "error" in outcome ? 0 : backoffMs));
		};
		run();
		return () => {
			controller.abort();
			clearTimeout(timer);
		};
	}, [key, attempt, isPaused, everyMs && writes]);
	return { data: current.data, error: current.error, reload: () => setAttempt(attempt + 1) };
}

export const useGet = <T>(path: string | null, everyMs?: number, isPaused?: boolean) =>
	useLoad(path, (signal) => get<T>(path ?? "", signal), { everyMs, isPaused });

/** Renders the component again every second. */
export function useSecondTick() {
	const [, setCount] = useState(0);
	useEffect(() => {
		const timer = setInterval(() => setCount((count) => count + 1), 1000);
		return () => clearInterval(timer);
	}, []);
}
