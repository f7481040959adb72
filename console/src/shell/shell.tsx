// Chooses the page for the URL, and surrounds it with the menu and the banners that every page shows.
import { useEffect, useErrorBoundary, useRef } from "preact/hooks";
import { type ApiError, get } from "../lib/api";
import { useLoad } from "../lib/resource";
import { navigate, useUrl } from "../lib/router";
import { isAdmin, mayViewClients, mayViewCluster, nodeRole } from "../lib/session";
import { useStore } from "../lib/store";
import { Overview } from "../pages/overview/overview";
import { PolicyBanner } from "../pages/policy/status";
import { Page, type Parent } from "../ui/layout";
import { Empty, Notice, Toast } from "../ui/states";
import { LaterPage, type PageName } from "./later_page";
import { type MenuItem, Sidebar } from "./sidebar";

/** Only the overview has no name, because it loads with the shell. */
type PageItem = MenuItem & { name?: PageName };

const section = (section: string, items: PageItem[]) => items.map((item) => ({ ...item, section }));

const PAGES: PageItem[] = [
	{ path: "/", title: "Overview", icon: "overview", guide: "operate/console" },
	...section("Traffic", [
		{ path: "/activity", title: "Activity", icon: "activity", guide: "operate/troubleshooting", name: "Activity" },
		{ path: "/clients", title: "Clients", icon: "client", guide: "operate/history", name: "Clients" },
		{ path: "/threats", title: "Threats", icon: "threat", guide: "policy/lists#findings", name: "Threats" },
		{ path: "/explain", title: "Explain", icon: "search", guide: "operate/troubleshooting", name: "Explain" },
	]),
	...section("Protection", [
		{ path: "/policy", title: "Policy", icon: "policy", guide: "policy/changes", name: "Policy" },
		{ path: "/feeds", title: "Feeds", icon: "feed", guide: "policy/lists", name: "Feeds" },
		{ path: "/blocks", title: "Blocks", icon: "block", guide: "secure/blocks", name: "Blocks" },
		{
			path: "/interception",
			title: "TLS interception",
			icon: "lock",
			guide: "policy/interception",
			name: "Interception",
		},
	]),
	...section("Administration", [
		{ path: "/cluster-info", title: "Cluster Info", icon: "cluster", guide: "cluster/modes", name: "ClusterInfo" },
		{ path: "/accounts", title: "Accounts and tokens", icon: "key", guide: "secure/tokens", name: "Accounts" },
		{ path: "/changes", title: "Changes", icon: "clock", guide: "secure/logins#list-of-changes", name: "Changes" },
		{ path: "/operations", title: "Operations", icon: "terminal", guide: "operate/capture", name: "Operations" },
		{ path: "/settings", title: "Settings", icon: "settings", guide: "secure/logins", name: "Settings" },
	]),
];

/** Bookmarks from the earlier Rust implementation keep working. */
const EARLIER_PATHS: Record<string, string> = {
	"/policies": "/policy",
	"/audit": "/activity",
	"/wiretap": "/activity/flows",
	"/dns": "/activity/dns",
	"/service-accounts": "/accounts",
};

/** Each role has a route that only it answers. */
async function detectRole(signal: AbortSignal) {
	const answers = (path: string) =>
		get(path, signal).then(
			() => true,
			(error: ApiError) => ([404, 503].includes(error.status) ? false : Promise.reject(error)),
		);
	const [isDataPlane, isMember] = await Promise.all([
		answers("/cluster/status"),
		mayViewCluster() && answers("cluster/info"),
	]);
	nodeRole.set(isDataPlane ? "data-plane" : isMember ? "member" : "standalone");
}

const NotFound = () => (
	<Page title="Page not found">
		<div class="card">
			<Empty icon="search" title="The console has no such page">
				Go to the <a href="/">overview</a>.
			</Empty>
		</div>
	</Page>
);

const isWithheld = (page: PageItem) => page.section === "Traffic" && !mayViewClients();

const Withheld = ({ title }: PageItem) => (
	<Page title={title}>
		<div class="card">
			<Empty icon="lock" title="Your role sees no data about clients">
				An administrator can give you the role Read-only.
			</Empty>
		</div>
	</Page>
);

function Content({ page }: { page?: PageItem }) {
	if (!page) return <NotFound />;
	if (isWithheld(page)) return <Withheld {...page} />;
	return page.name ? <LaterPage name={page.name} /> : <Overview />;
}

/** Keeps the menu usable if a page fails. */
function ErrorBoundary({ children }: Parent) {
	const [error, reset] = useErrorBoundary((error) => reportError(error));
	return error ? (
		<Notice
			tone="bad"
			actions={
				<button type="button" onClick={reset}>
					Retry
				</button>
			}
		>
			This page failed: {String(error)}
		</Notice>
	) : (
		children
	);
}

export function Shell() {
	const { pathname } = useUrl();
	const role = useStore(nodeRole);
	// A member that is starting or busy answers as a standalone node does, so that result is checked again.
	useLoad(role && role !== "standalone" ? null : "role", detectRole, { everyMs: 10_000 });
	const page = PAGES.find(({ path }) => pathname === path || pathname.startsWith(`${path}/`));
	const main = useRef<HTMLElement>(null);
	const previous = useRef(page);
	useEffect(() => {
		if (EARLIER_PATHS[pathname]) navigate(EARLIER_PATHS[pathname], "replaceState");
		if (previous.current === page) return;
		previous.current = page;
		main.current?.focus(); // A screen reader continues at the new page.
		scrollTo(0, 0);
	}, [pathname]);
	const showsCluster = mayViewCluster() && role && role !== "standalone";
	return (
		<div class="shell">
			<Sidebar
				items={PAGES.filter((item) => !isWithheld(item)).filter(
					({ name }) => (name !== "ClusterInfo" || showsCluster) && (name !== "Changes" || isAdmin()),
				)}
				current={page}
			/>
			<main ref={main} id="content" class="stack" tabIndex={-1}>
				<PolicyBanner />
				<ErrorBoundary key={page?.path}>
					<Content page={page} />
				</ErrorBoundary>
				<Toast />
			</main>
		</div>
	);
}
