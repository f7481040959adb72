// Shows denials, flows and DNS queries as live lists that the user can filter and pause.
import { useMemo, useRef, useState } from "preact/hooks";
import { withQuery } from "../../lib/api";
import { exact, plural } from "../../lib/format";
import { useLoad } from "../../lib/resource";
import { setParameters, useParameter, useUrl } from "../../lib/router";
import { PartialNotice } from "../../ui/coverage";
import { Segments } from "../../ui/form";
import { Icon } from "../../ui/icon";
import { Badge, Page, Tabs } from "../../ui/layout";
import { Search } from "../../ui/search";
import { Empty, Loaded, Notice } from "../../ui/states";
import { VirtualTable } from "../../ui/virtual_table";
import { DENIALS } from "./denials";
import { DNS_QUERIES } from "./dns_queries";
import { filterRows, parseFilter, problemOf } from "./filter";
import { FLOWS } from "./flows";
import { HistoryList } from "./history";
import { useLabels, withAddresses } from "./labels";
import type { Row, View } from "./row";
import { RowPanel } from "./row_panel";

const VIEWS = [DENIALS, FLOWS, DNS_QUERIES];
const HISTORY = { path: "/activity/history", title: "History" };
const REFRESH_MS = 1500;
/** A row that was silent for this long counts as new. */
const SILENCE_S = 30;

/** The history also counts these as denied. */
const OTHER_DENIALS = new Set(["blocked", "dropped"]);

/** Puts new rows first and keeps the order of the others, so that rows do not swap places under the pointer. */
function inStableOrder(rows: Row[], earlier: Row[]) {
	const positions = new Map(earlier.map((row, index) => [row.key, index]));
	const positionOf = (row: Row) => {
		const position = positions.get(row.key) ?? -1;
		return row.timeS - (earlier[position]?.timeS ?? 0) > SILENCE_S ? -1 : position;
	};
	return rows
		.map((row) => ({ row, position: positionOf(row) }))
		.sort((a, b) => a.position - b.position)
		.map(({ row }) => row);
}

/** A paused list stays as it was loaded, and a changed filter applies only to those rows. */
function useRows(view: View) {
	const filter = useParameter("q");
	const verdict = useParameter("verdict");
	const [paused, setPaused] = useState<{ filter: string; limit: number }>();
	const loaded = paused ?? { filter, limit: view.liveLimit };
	const labels = useLabels();
	const conditionsOf = (text: string) => withAddresses(parseFilter(text), labels ?? {});
	const problem = problemOf(conditionsOf(filter));
	const earlier = useRef<Row[]>([]);
	const load = async (signal: AbortSignal) => {
		const answer = await view.load(conditionsOf(loaded.filter), loaded.limit, signal);
		earlier.current = inStableOrder(answer.rows, earlier.current);
		return { ...answer, rows: earlier.current };
	};
	const resource = useLoad(problem && !paused ? null : JSON.stringify(loaded), load, {
		everyMs: REFRESH_MS,
		isPaused: !!paused,
	});
	const rows = useMemo(
		() =>
			filterRows(
				resource.data?.rows.map((row) => ({ ...row, labels })) ?? [],
				problem ? [] : conditionsOf(filter),
			).filter((row) => !verdict || (OTHER_DENIALS.has(row.verdict) ? "denied" : row.verdict) === verdict),
		[resource.data, filter, verdict, labels],
	);
	return {
		resource,
		rows,
		// The problem may be a label that has not loaded yet.
		problem: labels ? problem : "",
		verdict,
		limit: loaded.limit,
		isPaused: !!paused,
		isFiltered: Boolean(filter || verdict),
		togglePause: () => setPaused(paused ? undefined : loaded),
		loadAll: () => setPaused({ filter, limit: view.fullLimit }),
	};
}

function List({ view }: { view: View }) {
	const { resource, rows, problem, verdict, limit, isPaused, isFiltered, togglePause, loadAll } = useRows(view);
	const [opened, setOpened] = useState<Row>();
	const loadedCount = resource.data?.rows.length ?? 0;
	const isCut = resource.data?.isCut ?? loadedCount >= limit;
	const empty = isFiltered ? (
		<Empty icon="search" title={isCut ? "None of the loaded rows matches the filter" : "Nothing matches the filter"}>
			<a href={view.path}>Clear the filter</a>
		</Empty>
	) : (
		<Empty icon="activity" title="Nothing yet">
			{view.whenEmpty}
		</Empty>
	);
	return (
		<>
			<div class="row">
				<Search placeholder="Filter: example.com client=10.0.0.0/24 port!=443" />
				{view.verdicts && (
					<Segments
						label="Verdict"
						options={view.verdicts}
						value={verdict}
						onChange={(verdict) => setParameters({ verdict })}
					/>
				)}
				<button type="button" onClick={togglePause}>
					<Icon name={isPaused ? "play" : "pause"} />
					{isPaused ? "Resume" : "Pause"}
				</button>
			</div>
			<PartialNotice answer={resource.data} />
			<div class="card fill">
				{problem ? (
					<Notice tone="warn">{problem}</Notice>
				) : (
					<Loaded resource={resource}>
						{() =>
							rows.length ? (
								<VirtualTable<Row> label={view.title} rows={rows} columns={view.columns} onOpen={setOpened} />
							) : (
								empty
							)
						}
					</Loaded>
				)}
				<div class="card-footer row">
					{isPaused ? (
						<Badge tone="warn">Paused</Badge>
					) : resource.error ? (
						<Badge tone="bad">Retrying</Badge>
					) : (
						<Badge tone="good">Live</Badge>
					)}
					{resource.data && plural(rows.length, "row") + (view.scope ?? "")}
					{isCut && (loadedCount === limit ? `. Only ${exact(limit)} were loaded.` : ". Not all were loaded.")}
					{isCut && limit < view.fullLimit && (
						<button type="button" onClick={loadAll}>
							Load up to {exact(view.fullLimit)}
						</button>
					)}
				</div>
			</div>
			{opened && <RowPanel row={opened} onClose={() => setOpened(undefined)} />}
		</>
	);
}

export function Activity() {
	const { pathname } = useUrl();
	const view = VIEWS.find(({ path }) => path === pathname) ?? DENIALS;
	return (
		<Page title="Activity">
			<Tabs tabs={[...VIEWS, HISTORY]} search={withQuery("", { q: useParameter("q") })} />
			{pathname === HISTORY.path ? <HistoryList /> : <List key={view.path} view={view} />}
		</Page>
	);
}
