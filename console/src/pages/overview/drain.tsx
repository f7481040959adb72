// Drains this node or undoes that, and shows how many flows are still open.
import { write } from "../../lib/api";
import type { NodeDrain } from "../../lib/api_types";
import { exact } from "../../lib/format";
import type { Resource } from "../../lib/resource";
import { isAdmin } from "../../lib/session";
import { FormButton } from "../../ui/dialog";
import { ActionButton } from "../../ui/form";
import { Headline } from "../../ui/states";

interface Props {
	drain: Resource<NodeDrain>;
}

const REASONS: Record<NodeDrain["reasons"][number], string> = {
	operator: "An administrator has drained this node.",
	control_plane: "The control plane has drained this node.",
	stop: "neuwerkd is about to stop.",
};

function progressOf({ finished, open_flows, open_flows_capped, delay_left_secs }: NodeDrain) {
	if (finished) return "All flows have ended.";
	if (open_flows === null) return "The open flows are unknown, because the poller or the proxy does not answer.";
	const delay = delay_left_secs > 0 ? ` The balancer may send new ones for ${delay_left_secs} s.` : "";
	return `Open flows: ${open_flows_capped ? "at least " : ""}${exact(open_flows)}.${delay}`;
}

export function DrainButton({ drain, isInPair }: Props & { isInPair: boolean }) {
	if (!isAdmin() || !drain.data) return null;
	if (drain.data.reasons.includes("operator"))
		return <ActionButton action={() => write("DELETE", "node/drain")}>Undo drain</ActionButton>;
	return (
		<FormButton label="Drain" title="Drain this node" submit="Drain" onSubmit={() => write("PUT", "node/drain")}>
			<p>
				The node reports that it is not ready, so that a load balancer or a router stops sending it new connections. It
				keeps serving, and stays drained after a restart.
			</p>
			{isInPair && (
				<p>
					To move the floating addresses of the pair, <a href="/cluster-info">start maintenance</a> instead.
				</p>
			)}
		</FormButton>
	);
}

export function DrainSummary({ drain: { data } }: Props) {
	if (!data?.drained) return null;
	return (
		<div class="card">
			<Headline tone="warn" title={data.finished ? "Drained" : "Draining"}>
				<p>
					{data.reasons.map((reason) => REASONS[reason]).join(" ")} {progressOf(data)}
				</p>
				{data.warnings.map((warning) => (
					<p key={warning}>{warning}</p>
				))}
			</Headline>
		</div>
	);
}
