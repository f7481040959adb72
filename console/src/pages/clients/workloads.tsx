// Lists the Kubernetes pods that had a client's address in the period.
import { withQuery } from "../../lib/api";
import type { Client, ClientWorkload } from "../../lib/api_types";
import { dateAndTime } from "../../lib/format";
import { Card } from "../../ui/layout";
import { usePeriod } from "../../ui/period";
import { Table } from "../../ui/table";

const PAGE_ROWS = 10;

/** Today's pod must not name the traffic of another one. */
export function titleOf({ address, name, label, workload }: Client, workloads: ClientWorkload[] = []) {
	if (label || workloads.every((each) => each.name === workload)) return name;
	return workloads.length === 1 ? workloads[0]?.name : address;
}

export function Workloads({ address, rows }: { address: string; rows: ClientWorkload[] }) {
	const period = usePeriod();
	if (!rows.length) return null;
	return (
		<Card title="Workloads" note="These had the address in this period.">
			<Table
				label="Workloads"
				rows={rows}
				pageRows={PAGE_ROWS}
				rowKey={(row) => row.name}
				columns={{
					Workload: ({ name }) => (
						<a href={withQuery("/activity/history", { q: `client=${address} workload=${name}`, ...period })}>{name}</a>
					),
					"First seen": (row) => dateAndTime(row.first_ms),
					"Last seen": (row) => dateAndTime(row.last_ms),
				}}
			/>
		</Card>
	);
}
