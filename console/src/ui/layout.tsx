// Provides the building blocks of a page: its header, tabs, cards and small displays of values.
import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { nowMs } from "../lib/api";
import { duration } from "../lib/format";
import { useUrl } from "../lib/router";

export type Tone = "good" | "bad" | "warn" | "info";
export interface Parent {
	children?: ComponentChildren;
}
interface Titled extends Parent {
	title: string;
	note?: ComponentChildren;
	actions?: ComponentChildren;
}

export function Page({ title, note, actions, children }: Titled) {
	useEffect(() => {
		document.title = `${title} · Neuwerk`;
	}, [title]);
	return (
		<>
			<div class="row spread">
				<div>
					<h1>{title}</h1>
					{note && <p class="muted">{note}</p>}
				</div>
				{actions && <div class="row">{actions}</div>}
			</div>
			{children}
		</>
	);
}

export const Card = ({ title, note, actions, children }: Titled) => (
	<section class="card">
		<div class="row spread">
			<div>
				<h2>{title}</h2>
				{note && <p class="muted small">{note}</p>}
			</div>
			{actions && <div class="row">{actions}</div>}
		</div>
		{children}
	</section>
);

export function Tabs({ tabs, search = "" }: { tabs: { path: string; title: string }[]; search?: string }) {
	const { pathname } = useUrl();
	return (
		<nav class="tabs" aria-label="Views">
			{tabs.map(({ path, title }) => (
				<a key={path} href={path + search} aria-current={path === pathname ? "page" : undefined}>
					{title}
				</a>
			))}
		</nav>
	);
}

export const Badge = ({ tone, children }: Parent & { tone?: Tone }) => (
	<span class={`badge ${tone ?? ""}`}>{children}</span>
);

export const Stat = ({ label, value, children }: Parent & { label: string; value: ComponentChildren }) => (
	<div class="card stat">
		<span class="muted">{label}</span>
		<strong>{value ?? "–"}</strong>
		<span class="muted small">{children}</span>
	</div>
);

/** Lists the entries that have a value. */
export const Properties = ({ entries }: { entries: Record<string, ComponentChildren> }) => (
	<dl class="properties">
		{Object.entries(entries)
			.filter(([, value]) => value || value === 0)
			.map(([label, value]) => (
				<div key={label}>
					<dt>{label}</dt>
					<dd>{value}</dd>
				</div>
			))}
	</dl>
);

/** Shows a time relative to now. A number is in Unix seconds. */
export function Time({ at, absent = "never" }: { at?: string | number | null; absent?: string }) {
	if (!at) return <span class="muted">{absent}</span>;
	const date = new Date(typeof at === "number" ? at * 1000 : at);
	const ageS = (nowMs() - date.getTime()) / 1000;
	const text = ageS < 0 ? `in ${duration(-ageS)}` : `${duration(ageS)} ago`;
	return (
		<time dateTime={date.toISOString()} title={date.toString()}>
			{Math.abs(ageS) < 2 ? "just now" : text}
		</time>
	);
}
