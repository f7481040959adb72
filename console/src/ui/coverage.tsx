// Loads answers that sum up the cluster, and warns when they lack some nodes.
import { type ApiError, get } from "../lib/api";
import type { AuditFindings } from "../lib/api_types";
import { Notice } from "./states";

export type Coverage = Partial<Pick<AuditFindings, "partial" | "node_errors">>;
export type Envelope<T> = Coverage & { items: T[] };

const SHOWN_ERRORS_MAX = 3;

/** The cluster's findings need a leader. Without one, this node's findings are better than none. */
export const getFindings = <T extends Coverage>(path: string, query: string, signal: AbortSignal): Promise<T> =>
	get<T>(path + query, signal).catch(async (error: ApiError) => {
		if (error.status < 500 && error.status !== 421) throw error;
		return { ...(await get<T>(`${path}/local${query}`, signal)), partial: true };
	});

export const PartialNotice = ({ answer }: { answer?: Coverage }) =>
	answer?.partial ? (
		<Notice tone="warn">
			This data is incomplete, because{" "}
			{answer.node_errors?.[0]?.removed_at ? "a node was removed" : "not every node answered"}.
			{answer.node_errors?.slice(0, SHOWN_ERRORS_MAX).map(({ node_id, error }) => (
				<p key={node_id} class="muted small">
					{node_id}: {error}
				</p>
			))}
		</Notice>
	) : null;
