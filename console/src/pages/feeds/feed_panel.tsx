// Shows one feed in a side panel, with its enforced version and a version that awaits approval.
import type { Feed } from "../../lib/api_types";
import { capitalised, duration } from "../../lib/format";
import { useGet } from "../../lib/resource";
import { mayWritePolicy } from "../../lib/session";
import { Dialog } from "../../ui/dialog";
import { Badge, Properties, Time } from "../../ui/layout";
import { Loaded, Notice } from "../../ui/states";
import { Severity } from "../threats/severity";
import { apiPathOf, FEEDS_REFRESH_MS, isUploaded, STATE_TONES } from "./feed";
import { ApproveButton } from "./feed_actions";
import { VersionView } from "./version";

const propertiesOf = (feed: Feed) => ({
	State: <Badge tone={STATE_TONES[feed.state]}>{feed.state}</Badge>,
	Source: feed.source,
	Selection: feed.select.join(", "),
	Subdomains: feed.include_subdomains && "included",
	"Reserved networks": feed.keep_reserved && "kept",
	"Hosts of URLs": feed.use_url_hosts && "matched by rules",
	"Used by": feed.used_by.join(", ") || "no set of the policy",
	"Threat severity": feed.threat_severity !== "none" && <Severity name={feed.threat_severity} />,
	"Last success": <Time at={feed.last_success_at} />,
	...(!isUploaded(feed) && {
		"Last attempt": <Time at={feed.last_attempt_at} />,
		"Next attempt": <Time at={feed.next_attempt_at} />,
		Interval: duration(feed.interval_secs),
	}),
});

const details = (feed: Feed) => (
	<>
		{feed.problem && (
			<Notice
				tone={feed.state === "empty" ? "bad" : "warn"}
				actions={
					feed.held && mayWritePolicy() && <ApproveButton key={feed.held.id} name={feed.name} id={feed.held.id} />
				}
			>
				{capitalised(feed.problem)}.
			</Notice>
		)}
		<Properties entries={propertiesOf(feed)} />
		{feed.held && <VersionView title="Held version" version={feed.held} />}
		{feed.enforced && <VersionView title="Enforced version" version={feed.enforced} />}
	</>
);

export const FeedPanel = ({ name, onClose }: { name: string; onClose(): void }) => (
	<Dialog title={name} isPanel onClose={onClose}>
		<Loaded resource={useGet<Feed>(apiPathOf(name), FEEDS_REFRESH_MS)}>{details}</Loaded>
	</Dialog>
);
