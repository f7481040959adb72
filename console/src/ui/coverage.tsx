// Warns when an answer that sums up the cluster lacks some nodes.
import { Notice } from "./states";

export interface Coverage {
	partial?: boolean;
	node_errors?: { node_id: string; error: string }[];
}
export interface Envelope<T> extends Coverage {
	items: T[];
}

const SHOWN_ERRORS_MAX = 3;

export const PartialNotice = ({ answer }: { answer?: Coverage }) =>
	answer?.partial ? (
		<Notice tone="warn">
			This data is incomplete, because not every node answered.
			{answer.node_errors?.slice(0, SHOWN_ERRORS_MAX).map(({ node_id, error }) => (
				<p key={node_id} class="muted small">
					{node_id}: {error}
				</p>
			))}
		</Notice>
	) : null;
