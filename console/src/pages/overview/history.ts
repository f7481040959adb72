// Loads the traffic history. After the first request it fetches only the newest steps.
import { useRef } from "preact/hooks";
import { get, nowMs, withQuery } from "../../lib/api";
import type { TrafficHistory, TrafficStep } from "../../lib/api_types";
import { useLoad } from "../../lib/resource";

export const RANGES_S = { "15m": 900, "1h": 3600, "24h": 86400 };
export type Range = keyof typeof RANGES_S;
export const REFRESH_MS = 5000;

/** Other members can still add to this many steps. */
const UNSETTLED_STEPS = 2;

export function useHistory(range: Range) {
	const known = useRef<Partial<Record<Range, TrafficStep[]>>>({});
	const load = async (signal: AbortSignal) => {
		const nowS = nowMs() / 1000;
		const kept = (known.current[range] ?? []).filter(({ time }) => time > nowS - RANGES_S[range] && time < nowS);
		const answer = await get<TrafficHistory>(withQuery("traffic/history", { range, since: kept.at(-1)?.time }), signal);
		const items = [...kept, ...answer.items];
		if (!answer.partial) known.current[range] = items.slice(0, -UNSETTLED_STEPS);
		return { ...answer, items };
	};
	return useLoad(range, load, { everyMs: REFRESH_MS });
}
