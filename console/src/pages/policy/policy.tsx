// Shows the views of the policy as tabs.
import { useUrl } from "../../lib/router";
import { mayViewClients, nodeRole } from "../../lib/session";
import { useStore } from "../../lib/store";
import { Badge, Page, Tabs } from "../../ui/layout";
import { Notice } from "../../ui/states";
import { draft } from "./draft";
import { EditorTab } from "./editor_tab";
import { History } from "./history";
import { Rules } from "./rules";
import { SourceNotice, useCurrentRevision } from "./status";
import { Suggestions } from "./suggestions";

const TABS = [
	{ path: "/policy", title: "Rules", View: Rules },
	{ path: "/policy/editor", title: "Editor", View: EditorTab },
	{ path: "/policy/suggestions", title: "Suggestions", View: Suggestions },
	{ path: "/policy/history", title: "History", View: History },
];

export function Policy() {
	const { pathname } = useUrl();
	const tabs = TABS.filter((tab) => tab.View !== Suggestions || mayViewClients());
	const View = tabs.find((tab) => tab.path === pathname)?.View ?? Rules;
	const revision = useCurrentRevision();
	const hasDraft = useStore(draft) !== null;
	return (
		<Page
			title="Policy"
			actions={
				<>
					{hasDraft && <Badge tone="warn">Draft not applied</Badge>}
					{revision > 0 && <Badge tone="info">Revision {revision}</Badge>}
				</>
			}
		>
			<Tabs tabs={tabs} />
			{nodeRole.value === "data-plane" && (
				<Notice tone="info">This node is a data plane. Change the policy on its control plane.</Notice>
			)}
			<SourceNotice />
			<View />
		</Page>
	);
}
