// Loads a list that the appliance returns in pages, newest first.
import { useState } from "preact/hooks";
import { get, type Query, withQuery } from "../lib/api";
import type { HistoryPage } from "../lib/api_types";
import { dateAndTime, plural } from "../lib/format";
import { useLoad } from "../lib/resource";
import type { Envelope } from "./coverage";
import { ActionButton } from "./form";

/** A search for something rare returns empty pages. One click reads this many. */
const EMPTY_PAGES_MAX = 10;
const LOADED_ROWS_MAX = 50_000;

type Page<T> = Envelope<T> & Pick<HistoryPage, "next">;

async function loadPage<T>(path: string, query: Query, signal?: AbortSignal) {
	let page = await get<Page<T>>(withQuery(path, query), signal);
	for (let count = 1; !page.items.length && page.next && !page.partial && count < EMPTY_PAGES_MAX; count++)
		page = await get<Page<T>>(withQuery(path, { ...query, cursor: page.next }), signal);
	return page;
}

export function usePages<T>(path: string, query: Query | null) {
	const first = useLoad(query && withQuery(path, query), (signal) => loadPage<T>(path, query ?? {}, signal));
	const [more, setMore] = useState<{ after?: Page<T>; all?: Page<T> }>({});
	const data = more.after === first.data ? more.all : first.data;
	const loadOlder = async () => {
		const page = await loadPage<T>(path, { ...query, cursor: data?.next });
		setMore({
			after: first.data,
			all: { ...(data?.partial ? data : page), next: page.next, items: [...(data?.items ?? []), ...page.items] },
		});
	};
	const footer = data && (
		<>
			<span class="muted">
				{plural(data.items.length, "row")}
				{data.next && `, back to ${dateAndTime(Number.parseInt(data.next, 10))}`}
			</span>
			{data.next && data.items.length < LOADED_ROWS_MAX && <ActionButton action={loadOlder}>Load older</ActionButton>}
			<ActionButton action={first.reload}>Refresh</ActionButton>
		</>
	);
	return { resource: { ...first, data }, footer };
}
