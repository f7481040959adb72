// Logs a user in with a one-time link, a single sign-on provider or a token.
import { useLayoutEffect, useState } from "preact/hooks";
import { ApiError, post, withQuery } from "../lib/api";
import type { AuthUser, SsoChoice } from "../lib/api_types";
import { useGet } from "../lib/resource";
import { navigate, useUrl } from "../lib/router";
import { nodeRole, sessionEnd, user } from "../lib/session";
import { useStore } from "../lib/store";
import { Field, Form } from "../ui/form";
import { Logo } from "../ui/icon";
import { Notice } from "../ui/states";

const REFUSALS: [RegExp, string][] = [
	[/expired/, "The token or session has expired."],
	[/revoked/, "The token or session has been revoked."],
	[/user disabled/, "An administrator has ended all sessions and tokens of this user."],
	[/account disabled/, "An administrator has disabled the service account."],
	[/exceeds current account role/, "The token is suspended, because its service account now has a lower role."],
	[/missing bearer token|session ended/, "It has expired, or you have logged out in another tab."],
	[
		/^((invalid|unknown|unsupported) jwt|jwt (missing|has too many))/,
		"This is not a token of this appliance. Check that you copied all of it.",
	],
];

const pageAfterLogin = () => (location.pathname === "/login" ? "/" : location.pathname + location.search);

async function logIn(route: string, credentials: object) {
	nodeRole.set(undefined); // What the console can detect depends on the user.
	user.set(await post<AuthUser>(`auth/${route}`, credentials));
	sessionEnd.set("");
	navigate(pageAfterLogin(), "replaceState");
}

/** Says in a sentence why the appliance refuses a token or a session. */
const explained = (refusal: string) =>
	REFUSALS.find(([pattern]) => pattern.test(refusal))?.[1] ?? `The appliance says: ${refusal}.`;

async function logInWithToken(written = "") {
	try {
		await logIn("token-login", { token: written.replace(/^Bearer\s+/i, "") });
	} catch (error) {
		throw error instanceof ApiError && error.status === 401 ? new Error(explained(error.message)) : error;
	}
}

function indented(json: string) {
	try {
		return JSON.stringify(JSON.parse(json), null, 2);
	} catch {
		return json;
	}
}

/** Reads a link's secret or a refused SSO login from the URL fragment, and removes it from the browser's history. */
function useFragment() {
	const { hash } = useUrl();
	const [state, setState] = useState<{ link?: string; error?: string; claims?: string }>({});
	useLayoutEffect(() => {
		document.title = "Log in · Neuwerk";
		if (!hash) return;
		const fragment = Object.fromEntries(new URLSearchParams(hash.slice(1)));
		navigate(location.pathname + location.search, "replaceState");
		setState(fragment);
		if (fragment.link)
			logIn("link-login", { secret: fragment.link }).catch((error) => setState({ error: error.message }));
	}, [hash]);
	return state;
}

export function Login() {
	const providers = useGet<SsoChoice[]>("auth/sso/providers");
	const { link, error, claims } = useFragment();
	const ended = useStore(sessionEnd);
	if (link)
		return (
			<main class="splash">
				<h1>Logging in…</h1>
			</main>
		);
	return (
		<main class="splash">
			<Logo />
			<h1>Log in to Neuwerk</h1>
			<div class="card">
				{!isSecureContext && (
					<Notice tone="bad">The console needs HTTPS. Over HTTP the browser discards the session cookie.</Notice>
				)}
				{ended && <Notice tone="info">Your session has ended. {explained(ended)}</Notice>}
				{error && <Notice tone="bad">The login failed: {error}</Notice>}
				{claims && (
					<>
						<h2>Claims from the provider</h2>
						<pre>{indented(claims)}</pre>
					</>
				)}
				{providers.error && <Notice tone="warn">Single sign-on is unavailable: {providers.error.message}</Notice>}
				{providers.data?.map(({ id, name }) => (
					<a
						key={id}
						class="button"
						target="_self"
						href={withQuery(`/api/v1/auth/sso/${id}/start`, { next: pageAfterLogin() })}
					>
						Continue with {name}
					</a>
				))}
				<Form submit="Log in" onSubmit={({ token }) => logInWithToken(token)}>
					<Field label="API token" name="token" type="password" required />
				</Form>
				<p class="muted small">
					For a one-time login link, run <code>sudo neuwerkctl console</code> on the appliance.
				</p>
			</div>
		</main>
	);
}
