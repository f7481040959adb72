// Asks the appliance how it treats a connection, and offers a rule if the policy denies it.
import { useState } from "preact/hooks";
import { post } from "../../lib/api";
import type { ExplainRequest, PacketExplanation } from "../../lib/api_types";
import { capitalised } from "../../lib/format";
import { useLoad } from "../../lib/resource";
import { mayWritePolicy } from "../../lib/session";
import { Properties, Time } from "../../ui/layout";
import { Headline, Loaded } from "../../ui/states";
import { RuleLink, THREAT_RULE } from "../policy/rule_link";
import { useEnforcedRevision } from "../policy/status";
import { ProposedRule } from "./proposed_rule";
import { SetMatches } from "./set_matches";

export type Connection = ExplainRequest & { protocol: string };

/** Without a source port the appliance evaluates port 0, which a rule for the usual client ports does not match. */
const ASSUMED_SOURCE_PORT = 49152;

export function explain(connection: Connection, signal: AbortSignal) {
	const assumed = ["tcp", "udp"].includes(connection.protocol) ? ASSUMED_SOURCE_PORT : undefined;
	return post<PacketExplanation>(
		"policy/explain",
		{ ...connection, source_port: connection.source_port ?? assumed },
		signal,
	);
}
export const isAudited = (answer: PacketExplanation) => answer.allowed && answer.mode === "audited";

function Verdict({ answer }: { answer: PacketExplanation }) {
	if (isAudited(answer))
		return (
			<Headline tone="warn" title="Passes only in audit mode">
				Enforcing the policy would deny this connection.
			</Headline>
		);
	if (answer.allowed)
		return (
			<Headline tone="good" title="Allowed">
				The current policy allows this connection.
			</Headline>
		);
	if (answer.verdict === "no_address")
		return (
			<Headline tone="warn" title="No address">
				The policy allows this connection, but {answer.why}.
			</Headline>
		);
	if (answer.rejected)
		return (
			<Headline tone="bad" title="Rejected">
				The policy denies this connection, and the client gets an error at once.
			</Headline>
		);
	return (
		<Headline tone="bad" title={answer.verdict.startsWith("dropped") ? "Dropped" : "Denied"}>
			{capitalised(answer.why)}
		</Headline>
	);
}

const inspectionText = ({
	intercepted,
	reason,
	needs_certificate,
	needs_response,
	injections = [],
}: NonNullable<PacketExplanation["inspection"]>) =>
	[
		intercepted ? "The proxy decides on each request." : "The TLS handshake decides, and nothing is decrypted.",
		reason && `Reason: ${reason}.`,
		needs_certificate && "This assumes that the server's certificate matches.",
		needs_response && "The response headers must pass too.",
		...injections.map((id) => `The injection rule ${id} replaces its placeholder.`),
	]
		.filter(Boolean)
		.join(" ");

function Details({ answer }: { answer: PacketExplanation }) {
	const { dns, block, group, rule, verdict, expired_rule: expired } = answer;
	return (
		<Properties
			entries={{
				"Decided by": group && (
					<p>
						{dns?.only_cause ? <a href="/policy">The DNS proxy</a> : <RuleLink group={group} rule={rule} />}{" "}
						<span class="muted">in revision {answer.revision}</span>
					</p>
				),
				"Matched entries": answer.sets && <SetMatches matches={answer.sets} />,
				"Expired rule": expired && (
					<p>
						<RuleLink group={expired.group} rule={expired.rule} /> would {expired.action} this, but expired{" "}
						<Time at={expired.expired_at} />.
					</p>
				),
				Verdict: !answer.allowed && verdict && verdict !== "no_address" && <code>{verdict}</code>,
				Inspection: verdict !== "dropped_no_proxy" && answer.inspection && inspectionText(answer.inspection),
				Block: block && (
					<p>
						<a href="/blocks">{block.network}</a> ends <Time at={block.until} />. {block.reason}
					</p>
				),
				"DNS answer": dns && `${dns.address || dns.response}: ${dns.why}`,
				"Resolved names": answer.grants?.map((grant) => grant.hostname).join(", "),
				"Expired names": answer.expired_grants?.map((grant) => grant.hostname).join(", "),
				Hint: answer.hint,
				Route: answer.egress && [answer.ingress, answer.egress, answer.gateway].filter(Boolean).join(" → "),
				"Forwarded to": answer.forward_to,
				"Source after NAT": answer.external_address,
			}}
		/>
	);
}

/** `hostname` is the name that resolved to the destination address. */
export function Explanation({
	connection,
	hostname,
	onApplied,
}: {
	connection: Connection;
	hostname?: string;
	onApplied?(): void;
}) {
	const [isProposing, setProposing] = useState(false);
	const resource = useLoad(JSON.stringify([connection, useEnforcedRevision()]), (signal) =>
		explain(connection, signal),
	);
	const { data } = resource;
	// A proposed rule names only the destination, so it would bypass the TLS and HTTP rules.
	// No rule can allow a threat, because threats are denied first.
	const canPropose = data && !data.inspection && !connection.method && data.rule !== THREAT_RULE;
	const needsRule = canPropose && (isAudited(data) || !(data.policy_allows || data.verdict.startsWith("dropped")));
	const finish = () => {
		setProposing(false);
		onApplied?.();
	};
	return (
		<>
			{!isProposing && (
				<Loaded resource={resource}>
					{(answer) => (
						<>
							<Verdict answer={answer} />
							<Details answer={answer} />
						</>
					)}
				</Loaded>
			)}
			{needsRule && mayWritePolicy() && (
				<div>
					<button
						type="button"
						class={isProposing ? "" : "primary"}
						aria-expanded={isProposing}
						onClick={() => setProposing(!isProposing)}
					>
						{isProposing ? "Back to the explanation" : "Propose a rule"}
					</button>
				</div>
			)}
			{isProposing && <ProposedRule connection={connection} hostname={hostname} onApplied={finish} />}
		</>
	);
}
