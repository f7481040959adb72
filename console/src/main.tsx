// Starts the console, and shows the login page until there is a session.
import type { AuthUser } from "./lib/api_types";
import "./styles/base.css";
import "./styles/controls.css";
import "./styles/surfaces.css";
import "./styles/data.css";
import "./styles/shell.css";
import { render } from "preact";
import { get } from "./lib/api";
import { useLoad } from "./lib/resource";
import { startRouter, useUrl } from "./lib/router";
import { user } from "./lib/session";
import { useStore } from "./lib/store";
import { startTheme } from "./lib/theme";
import { Login } from "./shell/login";
import { Shell } from "./shell/shell";
import { Notice } from "./ui/states";

function Connecting() {
	const { error } = useLoad("user", async (signal) => user.set(await get<AuthUser>("auth/whoami", signal)), {
		everyMs: 2000,
	});
	return (
		<main class="splash">
			<h1>Neuwerk</h1>
			{error && <Notice tone="bad">{error.message}</Notice>}
		</main>
	);
}

function App() {
	const current = useStore(user);
	if (useUrl().pathname === "/login" || current === null) return <Login />;
	return current ? <Shell /> : <Connecting />;
}

startTheme();
startRouter();
document.body.replaceChildren();
render(<App />, document.body);
