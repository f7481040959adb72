// Says whether this node is ready, or which checks fail or warn and why, and which openings an upgrade has kept.
import type { NodeStatus } from "../../lib/api_types";
import { capitalised, identifierAsWords } from "../../lib/format";
import type { Resource } from "../../lib/resource";
import { Badge } from "../../ui/layout";
import { Headline, Loaded, Notice } from "../../ui/states";

const CONVERTED = "policy_converted";

export const CheckState = ({ ok, warning, detail }: NodeStatus["checks"][number]) => (
	<>
		{warning ? <Badge tone="warn">warns</Badge> : <Badge tone={ok ? "good" : "bad"}>{ok ? "ok" : "fails"}</Badge>}{" "}
		{detail}
	</>
);

function Checks({ ready, checks }: NodeStatus) {
	const failing = checks.filter((check) => !check.ok || check.warning).sort((a, b) => Number(a.ok) - Number(b.ok));
	if (ready && !failing.length)
		return (
			<Headline tone="good" title="Ready">
				<p>
					All <a href="/settings">{checks.length} checks</a> of this node pass.
				</p>
			</Headline>
		);
	return (
		<Headline tone={ready ? "warn" : "bad"} title={ready ? "Ready, with warnings" : "Not ready"}>
			{failing.map(({ name, detail }) => (
				<p key={name}>
					<strong>{identifierAsWords(name.replace(":", " "))}:</strong>{" "}
					{name === CONVERTED ? "see the notice above" : detail}
				</p>
			))}
		</Headline>
	);
}

export function ConvertedOpenings({ status }: { status?: NodeStatus }) {
	const detail = status?.checks.find(({ name }) => name === CONVERTED)?.detail;
	if (!detail) return null;
	return (
		<Notice tone="warn">
			Some rules were converted from an earlier release. <a href="/policy">Review them</a>.
			{detail.split("; ").map((opening) => (
				<p key={opening} class="small">
					{capitalised(opening)}
				</p>
			))}
		</Notice>
	);
}

export const Readiness = ({ status }: { status: Resource<NodeStatus> }) =>
	status.error ? (
		<Headline tone="bad" title="State unknown">
			{status.error.message}
		</Headline>
	) : (
		<Loaded resource={status}>{(data) => <Checks {...data} />}</Loaded>
	);
