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
import { CreatedTokens, tokenNames, useAffectedTokens } from "./affected_tokens";

async function end({ id, sub }: Session, { all, keep }: Values) {
	if (!all) return toastWarnings(await write("DELETE", `auth/sessions/${id}`));
	const { warnings, revoked_tokens = [] }: EmittedEvent = await (
		await write("POST", "events", { topic: "user.disabled", subject: sub, keep_created_tokens: !!keep })
	).json();
	const lines = [...revoked_tokens.map(({ id, name }) => `Also revoked the token ${name || id}`), ...warnings];
	if (lines.length) toast(lines.join("\n"), "warn");
}

function EndEffect({ session }: { session: Session }) {
	const affected = useAffectedTokens(session.sub);
	const own = affected.data?.own ?? [];
	return (
		<>
			<p>
				{session.method === "token"
					? `This revokes the token ${own.find(({ id }) => id === session.id)?.name ?? "of this login"}, also for programs that use it.`
					: "The user has to log in again."}
			</p>
			<Checkbox name="all">End all sessions of this user</Checkbox>
			<p class="muted small">
				{own.length
					? `That revokes the account's ${tokenNames(own)}.`
					: "That revokes every token that has been issued to this user, also for the API."}{" "}
				It also revokes the tokens that the user has created:
			</p>
			<CreatedTokens affected={affected} />
			<Checkbox name="keep">Keep the tokens that the user has created</Checkbox>
		</>
	);
}

const endButton = (session: Session) => (
	<FormButton
		label="End"
		title={`End the session of ${session.name}`}
		submit="End"
		isDangerous
		onSubmit={(values) => end(session, values)}
	>
		<EndEffect session={session} />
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
