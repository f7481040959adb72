// Shows threat findings and their silences as tabs.
import { useUrl } from "../../lib/router";
import { Page, Tabs } from "../../ui/layout";
import { Findings } from "./findings";
import { Silences } from "./silences";

const TABS = [
	{ path: "/threats", title: "Findings", View: Findings },
	{ path: "/threats/silences", title: "Silences", View: Silences },
];

export function Threats() {
	const { pathname } = useUrl();
	const View = TABS.find((tab) => tab.path === pathname)?.View ?? Findings;
	return (
		<Page title="Threats" note="A finding shows that clients tried to reach an entry of a threat feed.">
			<Tabs tabs={TABS} />
			<View />
		</Page>
	);
}
