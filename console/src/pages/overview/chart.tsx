// Draws packets per second by verdict with uPlot.
import "uplot/dist/uPlot.min.css";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { compact } from "../../lib/format";
import { useStore } from "../../lib/store";
import { isDark } from "../../lib/theme";
import type { Traffic } from "./history";

const SERIES = [
	{ key: "allowed", title: "Allowed", colour: "--chart-good" },
	{ key: "denied", title: "Denied", colour: "--chart-bad" },
	{ key: "dropped", title: "Other drops", colour: "--chart-warn" },
] as const;

const SPAN_MIN_S = 60;

const clockTime = (seconds: number) => new Date(seconds * 1000).toTimeString().slice(0, 8);

/** A missing step means that neuwerkd was down. It becomes a gap in the lines. */
function ratesOf({ items }: Traffic): uPlot.AlignedData {
	const points = items.flatMap((step, index) => {
		const hasGap = (items[index + 1]?.time ?? 0) > step.time + step.lengthS;
		return [{ time: step.time, step }, ...(hasGap ? [{ time: step.time + step.lengthS, step: null }] : [])];
	});
	return [
		points.map(({ time }) => time),
		...SERIES.map(({ key }) => points.map(({ step }) => step && step[key] / step.lengthS)),
	];
}

function optionsFor(box: HTMLElement, onCursor: (index?: number | null) => void): uPlot.Options {
	// A canvas cannot resolve CSS variables.
	const resolve = (variable: string) => {
		box.style.color = `var(${variable})`;
		return getComputedStyle(box).color;
	};
	const axis = { stroke: resolve("--muted"), font: `12px ${getComputedStyle(box).fontFamily}`, ticks: { show: false } };
	return {
		width: box.clientWidth,
		height: box.clientHeight,
		legend: { show: false },
		cursor: { y: false, drag: { x: false } },
		hooks: { setCursor: [(plot) => onCursor(plot.cursor.idx)] },
		scales: {
			x: { range: (_plot, min, max) => [Math.min(min, max - SPAN_MIN_S), max] },
			y: { range: (_plot, _min, max) => [0, Math.max(1, max * 1.1)] },
		},
		axes: [
			{
				...axis,
				size: 26,
				space: 90,
				grid: { show: false },
				values: (_plot, times, _axis, _space, stepS) =>
					times.map((time) => clockTime(time).slice(0, stepS < 60 ? 8 : 5)),
			},
			{
				...axis,
				size: 56,
				space: 40,
				grid: { stroke: resolve("--border"), width: 1 },
				values: (_plot, rates) => rates.map((rate) => `${compact(rate)}/s`),
			},
		],
		series: [
			{},
			...SERIES.map(({ colour }) => ({
				stroke: resolve(colour),
				fill: resolve(colour).replace(")", ", 0.1)"),
				width: 2,
				points: { show: false },
				paths: uPlot.paths.spline?.(),
			})),
		],
	};
}

export function TrafficChart({ history }: { history: Traffic }) {
	const box = useRef<HTMLDivElement>(null);
	const plot = useRef<uPlot>(null);
	const [cursor, setCursor] = useState<number | null | undefined>(null);
	const rates = useMemo(() => ratesOf(history), [history]);
	useEffect(() => {
		const element = box.current;
		if (!element) return;
		const created = new uPlot(optionsFor(element, setCursor), rates, element);
		const observer = new ResizeObserver(() =>
			created.setSize({ width: element.clientWidth, height: element.clientHeight }),
		);
		observer.observe(element);
		plot.current = created;
		return () => {
			observer.disconnect();
			created.destroy();
		};
	}, [useStore(isDark)]);
	useEffect(() => plot.current?.setData(rates), [rates]);
	const [time, ...values] = rates.map((column) => column[cursor ?? column.length - 1]);
	return (
		<>
			<div ref={box} class="chart" role="img" aria-label="Chart of packets per second. The latest values follow." />
			<div class="legend row small">
				{SERIES.map(({ title, colour }, index) => (
					<span key={title}>
						<i style={{ background: `var(${colour})` }} />
						{title} <strong>{compact(values[index] ?? 0)}</strong>
					</span>
				))}
				<span class="muted">at {clockTime(time ?? 0)}</span>
			</div>
		</>
	);
}
