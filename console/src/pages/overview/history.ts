// Loads the traffic history. After the first request it fetches only the newest steps.
import { useRef } from "preact/hooks";
import { get, nowMs, withQuery } from "../../lib/api";
import type { TrafficHistory, TrafficStep } from "../../lib/api_types";
import { useLoad } from "../../lib/resource";

export const RANGES_S = { "15m": 900, "1h": 3600, "24h": 86400 };
export type Range = keyof typeof RANGES_S;
export const REFRESH_MS = 5000;

/** The newest steps of a long range are shorter than the others. */
export type Step = TrafficStep & { lengthS: number };
export type Traffic = Omit<TrafficHistory, "items"> & { items: Step[] };

/** Other members can still add to this many steps. */
const UNSETTLED_STEPS = 2;

export function useHistory(range: Range) {
	const known = useRef<Partial<Record<Range, Step[]>>>({});
	const loadRange = async (range: Range, signal: AbortSignal): Promise<Traffic> => {
		const nowS = nowMs() / 1000;
		const kept = (known.current[range] ?? []).filter(({ time }) => time > nowS - RANGES_S[range] && time < nowS);
		const answer = await get<TrafficHistory>(withQuery("traffic/history", { range, since: kept.at(-1)?.time }), signal);
		const items = [...kept, ...answer.items.map((step) => ({ ...step, lengthS: answer.step_s }))];
		if (!answer.partial) known.current[range] = items.slice(0, -UNSETTLED_STEPS);
		return { ...answer, items };
	};
	/** The appliance sends only finished steps, so the short ones supply the end of a long range. */
	const load = async (signal: AbortSignal) => {
		const [recent, long] = await Promise.all([loadRange("15m", signal), range !== "15m" && loadRange(range, signal)]);
		if (!long) return recent;
		const last = long.items.at(-1);
		const newest = recent.items.filter(({ time }) => !last || time >= last.time + last.lengthS);
		return { ...(long.partial ? long : recent), step_s: recent.step_s, items: [...long.items, ...newest] };
	};
	return useLoad(range, load, { everyMs: REFRESH_MS });
}
