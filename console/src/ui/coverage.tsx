// Loads answers that sum up the cluster, and warns when they lack some nodes.
import { type ApiError, get } from "../lib/api";
import type { AuditFindings } from "../lib/api_types";
import { firstFew } from "../lib/format";
import { Notice } from "./states";

export type Coverage = Partial<Pick<AuditFindings, "partial" | "node_errors">>;
export type Envelope<T> = Coverage & { items: T[] };

const NAMED_NODES_MAX = 3;

/** The cluster's findings need a leader. Without one, this node's findings are better than none. */
export const getFindings = <T extends Coverage>(path: string, query: string, signal: AbortSignal): Promise<T> =>
	get<T>(path + query, signal).catch(async (error: ApiError) => {
		if (error.status < 500 && error.status !== 421) throw error;
		return { ...(await get<T>(`${path}/local${query}`, signal)), partial: true };
	});

export function PartialNotice({ answer }: { answer?: Coverage }) {
	if (!answer?.partial) return null;
	const errors = (answer.node_errors ?? []).map((each) => ({ ...each, name: each.name || each.node_id }));
	const names = errors.map(({ name }) => name);
	return (
		<Notice tone="warn">
			This data is incomplete, because {errors[0]?.removed_at ? "a node was removed" : "not every node answered"}.
			{errors.length > 0 && (
				<details>
					<summary>Missing: {firstFew(names, NAMED_NODES_MAX)}</summary>
					{errors.map(({ node_id, name, error }) => (
						<p key={node_id} class="muted small">
							{name}: {error}
						</p>
					))}
				</details>
			)}
		</Notice>
	);
}
