// Lists the console sessions, and ends one of them or all of a user.
import { write } from "../../lib/api";
import type { EmittedEvent, Session } from "../../lib/api_types";
import { useGet } from "../../lib/resource";
import { ROLE_NAMES } from "../../lib/session";
import { FormButton } from "../../ui/dialog";
import { Checkbox, type Values } from "../../ui/form";
import { Card, Time } from "../../ui/layout";
import { Empty, Loaded, toast, toastWarnings } from "../../ui/states";
import { Table } from "../../ui/table";

async function end({ id, sub }: Session, { all, keep }: Values) {
	if (!all) return toastWarnings(await write("DELETE", `auth/sessions/${id}`));
	const { warnings, revoked_tokens = [] }: EmittedEvent = await (
		await write("POST", "events", { topic: "user.disabled", subject: sub, keep_created_tokens: !!keep })
	).json();
	const lines = [...revoked_tokens.map(({ id, name }) => `Also revoked the token ${name || id}`), ...warnings];
	if (lines.length) toast(lines.join("\n"), "warn");
}

const endButton = (session: Session) => (
	<FormButton
		label="End"
		title={`End the session of ${session.name}`}
		submit="End"
		isDangerous
		onSubmit={(values) => end(session, values)}
	>
		<p>
			{session.method === "token"
				? "This revokes the token, also for programs that use it."
				: "The user has to log in again."}
		</p>
		<Checkbox name="all">End all sessions of this user</Checkbox>
		<p class="muted small">That also revokes the service account tokens that the user has created.</p>
		<Checkbox name="keep">Keep those tokens</Checkbox>
	</FormButton>
);

export const Sessions = () => (
	<Card title="Console sessions">
		<Loaded resource={useGet<Session[]>("auth/sessions", 5000)}>
			{(rows) => (
				<Table
					label="Console sessions"
					rows={rows}
					rowKey={(session) => session.id}
					actions={endButton}
					columns={{
						User: ({ name, sub }) => <strong title={sub}>{name}</strong>,
						Role: (session) => ROLE_NAMES[session.role],
						Login: ({ method, peer }) => `${method} from ${peer}`,
						Started: (session) => <Time at={session.started} />,
					}}
					empty={<Empty icon="key" title="No sessions" />}
				/>
			)}
		</Loaded>
	</Card>
);
