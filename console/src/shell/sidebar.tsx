// Shows the menu, the current user, and the buttons for the theme and the logout.
import { Fragment } from "preact";
import { useEffect, useState } from "preact/hooks";
import { request } from "../lib/api";
import { useUrl } from "../lib/router";
import { ownRole, ROLE_NAMES, user } from "../lib/session";
import { toggleTheme } from "../lib/theme";
import { draft } from "../pages/policy/draft";
import { Icon, type IconName, Logo } from "../ui/icon";
import { toast } from "../ui/states";
import { UserName } from "../ui/user_name";

export interface MenuItem {
	path: string;
	title: string;
	icon: IconName;
	/** The heading under which the menu lists it. */
	section?: string;
	/** The page of the manual, without its suffix. An anchor may follow. */
	guide: string;
}

/** These tabs have another guide than their page. */
const TAB_GUIDES: Record<string, string> = {
	"/activity/history": "operate/history",
	"/policy/editor": "reference/policy",
	"/policy/suggestions": "policy/suggestions",
};

const ssoProviderId = () => user.value?.sub.match(/^sso:([\w-]+):/)?.[1];

function displayName() {
	const cookies = new URLSearchParams(document.cookie.replaceAll("; ", "&"));
	return (ssoProviderId() && cookies.get("neuwerk_name")) || user.value?.sub.replace(/^link:/, "");
}

async function logOut() {
	if (draft.value && !confirm("Log out and discard your policy draft?")) return;
	const provider = ssoProviderId();
	await request("auth/logout", { method: "POST" });
	draft.set(null);
	location.assign(provider ? `/api/v1/auth/sso/${provider}/logout` : "/login");
}

export function Sidebar({ items, current }: { items: MenuItem[]; current?: MenuItem }) {
	const [isOpen, setOpen] = useState(false);
	const url = useUrl();
	useEffect(() => setOpen(false), [url]);
	const guide = TAB_GUIDES[url.pathname] ?? current?.guide;
	return (
		<header class={isOpen ? "sidebar open" : "sidebar"}>
			<a class="visually-hidden" href="#content">
				Skip to the content
			</a>
			<div class="brand">
				<Logo />
				Neuwerk
				<button type="button" class="quiet" aria-label="Menu" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
					<Icon name={isOpen ? "close" : "menu"} />
				</button>
			</div>
			<nav aria-label="Pages">
				{items.map((item, index) => (
					<Fragment key={item.path}>
						{item.section !== items[index - 1]?.section && <p>{item.section}</p>}
						<a href={item.path} aria-current={item === current ? "page" : undefined}>
							<Icon name={item.icon} />
							{item.title}
						</a>
					</Fragment>
				))}
				<a class="guide" href={`/manual/${guide?.replace(/#|$/, ".html$&") ?? ""}`} target="_blank" rel="noopener">
					<Icon name="info" />
					Help for this page
				</a>
			</nav>
			<div class="account">
				<div class="truncate" title={user.value?.sub}>
					<strong>{user.value?.sa_id ? <UserName subject={user.value.sa_id} /> : displayName()}</strong>
					<p class="muted small">{ROLE_NAMES[ownRole()]}</p>
				</div>
				<button type="button" class="quiet" aria-label="Switch theme" title="Switch theme" onClick={toggleTheme}>
					<Icon name="theme" />
				</button>
				<button
					type="button"
					class="quiet"
					aria-label="Log out"
					title="Log out"
					onClick={() => logOut().catch((error) => toast(`You are still logged in. ${error.message}`, "bad"))}
				>
					<Icon name="logout" />
				</button>
			</div>
		</header>
	);
}
