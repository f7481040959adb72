// Shows a sortable table of any length. Rows have a fixed height, and only those near the visible part are in the page.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";

const ROW_PX = 44;
const SPARE_ROWS = 6;

export interface Column<T> {
	title: string;
	cell(row: T): ComponentChildren;
	sortBy?(row: T): string | number;
	/** Columns without a width share the remaining space. */
	widthPx?: number;
	/** A narrower table omits the column. */
	fromPx?: number;
	isNumber?: boolean;
}

interface Order {
	title: string;
	sign: number;
}

function sorted<T>(rows: T[], columns: Column<T>[], order?: Order) {
	const sortBy = columns.find((column) => column.title === order?.title)?.sortBy;
	if (!sortBy || !order) return rows;
	return rows.toSorted((a, b) => order.sign * (Number(sortBy(a) > sortBy(b)) - Number(sortBy(a) < sortBy(b))));
}

function Header<T>({ column, order, onSort }: { column: Column<T>; order?: Order; onSort(order?: Order): void }) {
	const { title, widthPx, isNumber, sortBy } = column;
	const sign = order?.title === title ? order.sign : 0;
	const firstSign = isNumber ? -1 : 1;
	const next = sign === -firstSign ? undefined : { title, sign: -sign || firstSign };
	return (
		<th
			class={isNumber ? "number" : ""}
			style={{ width: widthPx && `${widthPx}px` }}
			aria-sort={sign ? (sign > 0 ? "ascending" : "descending") : undefined}
		>
			{sortBy ? (
				<button type="button" class="plain" onClick={() => onSort(next)}>
					{title}
				</button>
			) : (
				title
			)}
		</th>
	);
}

interface Props<T> {
	label: string;
	rows: T[];
	columns: Column<T>[];
	onOpen(row: T): void;
}

/** The first column becomes the button that opens the row. */
export function VirtualTable<T extends { key: string }>({ label, rows, columns, onOpen }: Props<T>) {
	const box = useRef<HTMLDivElement>(null);
	const [topRow, setTopRow] = useState(0);
	const [widthPx, setWidth] = useState(0);
	const [order, setOrder] = useState<Order>();
	useLayoutEffect(() => {
		const measure = () => setWidth(box.current?.clientWidth ?? 0);
		measure();
		addEventListener("resize", measure);
		return () => removeEventListener("resize", measure);
	}, []);
	const ordered = useMemo(() => sorted(rows, columns, order), [rows, order]);
	const shown = columns.filter((column) => widthPx >= (column.fromPx ?? 0));
	const count = Math.ceil(innerHeight / ROW_PX) + 2 * SPARE_ROWS;
	const first = Math.max(0, Math.min(topRow - SPARE_ROWS, rows.length - count));
	return (
		<div ref={box} class="virtual" onScroll={(event) => setTopRow(Math.floor(event.currentTarget.scrollTop / ROW_PX))}>
			<div
				style={{ height: `${(rows.length + 1) * ROW_PX}px`, paddingTop: `${first * ROW_PX}px`, "--row": `${ROW_PX}px` }}
			>
				<table aria-label={label} aria-rowcount={rows.length + 1}>
					<thead>
						<tr aria-rowindex={1}>
							{shown.map((column) => (
								<Header key={column.title} column={column} order={order} onSort={setOrder} />
							))}
						</tr>
					</thead>
					<tbody>
						{ordered.slice(first, first + count).map((row, index) => (
							<tr
								key={row.key}
								aria-rowindex={first + index + 2}
								onClick={(event) => (event.target as Element).closest("a") || onOpen(row)}
							>
								{shown.map(({ title, cell, isNumber }, position) => (
									<td key={title} class={isNumber ? "number" : ""}>
										{position ? (
											cell(row)
										) : (
											<button type="button" class="plain">
												{cell(row)}
											</button>
										)}
									</td>
								))}
							</tr>
						))}
					</tbody>
				</table>
			</div>
		</div>
	);
}
