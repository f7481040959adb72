// Shows a short list as a table. On a narrow screen each row becomes a list of labelled values.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { exact } from "../lib/format";

const PAGE_ROWS = 100;

interface Props<T> {
	label: string;
	rows: T[];
	rowKey(row: T): string | number;
	/** Maps the title of each column to its cell. */
	columns: Record<string, (row: T) => ComponentChildren>;
	actions?: false | ((row: T) => ComponentChildren);
	pageRows?: number;
	empty?: ComponentChildren;
}

export function Table<T>({ label, rows, rowKey, columns, actions, empty, pageRows = PAGE_ROWS }: Props<T>) {
	const [limit, setLimit] = useState(pageRows);
	if (!rows.length) return <>{empty}</>;
	return (
		<div class="table">
			<table aria-label={label}>
				<thead>
					<tr>
						{Object.keys(columns).map((title) => (
							<th key={title}>{title}</th>
						))}
						{actions && (
							<th>
								<span class="visually-hidden">Actions</span>
							</th>
						)}
					</tr>
				</thead>
				<tbody>
					{rows.slice(0, limit).map((row) => (
						<tr key={rowKey(row)}>
							{Object.entries(columns).map(([title, cell]) => (
								<td key={title} data-title={title}>
									<div>{cell(row) ?? "–"}</div>
								</td>
							))}
							{actions && (
								<td>
									<div class="row end">{actions(row)}</div>
								</td>
							)}
						</tr>
					))}
				</tbody>
			</table>
			{rows.length > limit && (
				<button type="button" class="quiet" onClick={() => setLimit(2 * limit)}>
					Show more of {exact(rows.length)}
				</button>
			)}
		</div>
	);
}

/** Says that a list is cut, if it is. */
export const CutNote = ({ shown, total }: { shown: number; total: number }) =>
	shown < total ? (
		<p class="muted small">
			Only {exact(shown)} of {exact(total)} are listed.
		</p>
	) : null;
