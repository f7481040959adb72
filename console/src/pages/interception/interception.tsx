// Shows the state of the proxy and of the interception CA, and guides through a rotation.
import { nowMs } from "../../lib/api";
import type { InterceptCa, InterceptCaStatus, NodeStatus } from "../../lib/api_types";
import { capitalised } from "../../lib/format";
import { useGet } from "../../lib/resource";
import { mayWritePolicy, nodeRole } from "../../lib/session";
import { withTags, writeIfUnchanged } from "../../lib/stale_writes";
import { useStore } from "../../lib/store";
import { ObjectButton } from "../../ui/dialog";
import { Badge, Card, Page, Properties, Time } from "../../ui/layout";
import { Empty, Loaded, Notice, Warnings } from "../../ui/states";
import { Table } from "../../ui/table";
import { CheckState } from "../overview/readiness";
import { AddCa, CA_PATH } from "./add_ca";

const REFRESH_MS = 5000;
const CHECKS = { service_plane: "Proxy", interception_ca: "Signing certificate", secret_injection: "Secrets" };

type CaRow = InterceptCa & { state: "active" | "next" | "previous" };

const STEPS = {
	Activate: [
		"POST",
		"activate",
		"New connections get certificates of the next CA. Clients that do not trust it will fail.",
	],
	Discard: ["DELETE", "next", "This deletes the next CA and its key."],
	"Roll back": ["POST", "rollback", "The previous CA signs again, and the active one becomes the next."],
	Retire: ["DELETE", "previous", "This deletes the previous CA and its key. Afterwards, remove it from the clients."],
	Delete: ["DELETE", "", "This deletes all interception CAs. Connections that a rule intercepts will be reset."],
} as const;
const STEPS_BY_STATE = {
	active: ["Delete"],
	next: ["Discard", "Activate"],
	previous: ["Roll back", "Retire"],
} as const;

const stepButtons = (status: InterceptCaStatus, { state }: CaRow) =>
	STEPS_BY_STATE[state].map((step) => {
		const [method, suffix, effect] = STEPS[step];
		return (
			<ObjectButton
				key={step}
				object={status}
				form={(seen) => ({
					label: step,
					title: `${step}: ${state} CA`,
					submit: step,
					isDangerous: method === "DELETE",
					onSubmit: () => writeIfUnchanged(seen, method, suffix ? `${CA_PATH}/${suffix}` : CA_PATH),
					children: <p>{effect}</p>,
				})}
			/>
		);
	});

/** The file has one certificate, because many trust stores ignore a second one. */
const downloadUrl = (state: string) => `/api/v1/${CA_PATH}/bundle/${state}`;

function rowsOf(status: InterceptCaStatus) {
	const all = { active: status.configured ? status : undefined, next: status.next, previous: status.previous };
	return Object.entries(all).flatMap(([state, ca]) => (ca ? [{ ...ca, state } as CaRow] : []));
}

const stateBadge = ({ state, not_after }: CaRow) =>
	not_after && Date.parse(not_after) < nowMs() ? (
		<Badge tone="bad">{state}, expired</Badge>
	) : (
		<Badge tone={state === "active" ? "good" : "info"}>{state}</Badge>
	);

const caTable = (status: InterceptCaStatus) => (
	<>
		{status.next && (
			<Notice tone="info">
				Download the next CA, and add it to all clients beside the active one. In a store with aliases, such as Java's,
				give it a new alias. Then activate the next CA.
			</Notice>
		)}
		{status.previous && <Notice tone="info">The new CA signs. When all clients work, retire the previous CA.</Notice>}
		<Warnings
			texts={rowsOf(status).flatMap(({ state, warnings = [] }) =>
				warnings.map((each) => `${capitalised(state)}: ${each}`),
			)}
		/>
		<Table
			label="Certificate authorities"
			rows={rowsOf(status)}
			rowKey={(ca) => ca.state}
			actions={mayWritePolicy() && ((ca) => stepButtons(status, ca))}
			columns={{
				State: stateBadge,
				Certificate: ({ state, subject, certificate_sha256 }) => (
					<>
						<strong>{subject ?? "Unreadable"}</strong>
						<p class="muted small">
							SHA-256 <code class="fingerprint">{certificate_sha256}</code>
						</p>
						<a
							class="small"
							href={downloadUrl(state)}
							download
							aria-label={`Download the certificate of the ${state} CA`}
						>
							Download
						</a>
					</>
				),
				Expires: ({ not_after }) => <Time at={not_after} absent="unknown" />,
			}}
			empty={
				<Empty icon="lock" title="No interception CA">
					Without a CA, connections that a rule intercepts are reset.
				</Empty>
			}
		/>
	</>
);

function Authorities() {
	const status = useGet<InterceptCaStatus>(withTags(CA_PATH), REFRESH_MS);
	const { data } = status;
	const actions = data && (
		<>
			{data.configured && (
				<a class="button" href={downloadUrl(data.next ? "next" : "active")} download>
					{data.next ? "Download the next CA" : "Download for clients"}
				</a>
			)}
			{mayWritePolicy() && !data.next && !data.previous && <AddCa status={data} />}
		</>
	);
	return (
		<Card
			title="Certificate authority"
			note="Clients must trust this CA. Its private key cannot be exported."
			actions={actions}
		>
			<Loaded resource={status}>{caTable}</Loaded>
		</Card>
	);
}

const planeState = ({ checks }: NodeStatus) => (
	<Properties
		entries={Object.fromEntries(
			Object.entries(CHECKS).map(([name, label]) => {
				const check = checks.find((each) => each.name === name);
				return [label, check ? <CheckState {...check} /> : "none"];
			}),
		)}
	/>
);

export function Interception() {
	const isDataPlane = useStore(nodeRole) === "data-plane";
	return (
		<Page title="TLS interception" note="The proxy decrypts only what a rule with tls.mode: intercept selects.">
			<Card title="Service plane of this node" actions={<a href="/activity?q=tls_deny">Refused connections</a>}>
				<Loaded resource={useGet<NodeStatus>("status", REFRESH_MS)}>{planeState}</Loaded>
			</Card>
			{isDataPlane ? (
				<Notice tone="info">This data plane signs with an intermediate CA. Manage the CA on its control plane.</Notice>
			) : (
				<Authorities />
			)}
		</Page>
	);
}
