// Offers the common changes as one form each: block a host, block a feed, intercept a host, and the first group.
import { isEqual, type Mapping } from "../../../document/values";
import type { Feed, OwnNode } from "../../../lib/api_types";
import { useGet } from "../../../lib/resource";
import { Card } from "../../../ui/layout";
import type { EditedPolicy } from "./edited_policy";
import { type Item, inOrder, inserted, listAt, unusedId } from "./edits";
import { type FieldSpec, GROUP, HTTP_FIELDS } from "./fields";
import { AddButton, FormOpener } from "./item_form";

const GROUPS = ["source_groups"];
const HOSTS: FieldSpec = {
	key: "match.hosts",
	label: "Hostnames",
	type: "names",
	isRequired: true,
	placeholder: ".example.com",
};

const asOptions = (names: unknown[]) => Object.fromEntries(names.map((name) => [name, name]));
const firstHost = (form: Item) => listAt(form, ["match", "hosts"])[0];

/** A deny comes first. An allow follows the denies at the top, so that it opens nothing that they block. */
function withRule(policy: Mapping, group: unknown, name: string, rule: Item) {
	return listAt(policy, GROUPS).reduce((changed: Mapping, each, index) => {
		if (group && group !== String(each.id)) return changed;
		const rules = listAt(each, ["rules"]);
		const rank = inOrder(rules).findIndex(({ item }) => rule.action === "deny" || /^allow$/i.test(item.action ?? ""));
		return inserted(
			changed,
			[...GROUPS, index, "rules"],
			{ id: unusedId(rules, name), ...rule },
			rank < 0 ? undefined : rank,
		);
	}, policy);
}

function withBlockedFeed(policy: Mapping, { feed, group }: Item) {
	const sets = listAt(policy, ["sets"]);
	const known = sets.find(
		(set) => isEqual(set.feeds, [feed]) && !listAt(set, ["entries"]).length && set.enabled !== false,
	);
	const id = known?.id ?? unusedId(sets, String(feed));
	return withRule(known ? policy : inserted(policy, ["sets"], { id, feeds: [feed] }), group, `block-${feed}`, {
		action: "deny",
		match: { dst_sets: [id] },
	});
}

export function Shortcuts({ edited }: { edited: EditedPolicy }) {
	const { policy } = edited;
	const feeds = useGet<Feed[]>("feeds").data?.map((feed) => feed.name) ?? [];
	const groups = listAt(policy, GROUPS).map((group) => String(group.id));
	const oneGroup: FieldSpec = { key: "group", label: "Group", options: asOptions(groups) };
	const anyGroup = { ...oneGroup, options: { "": "All groups", ...oneGroup.options } };
	const add = <AddButton edited={edited} kind={GROUP} list={GROUPS} />;
	if (!groups.length) return add;
	return (
		<>
			{add}
			<FormOpener
				title="Block a host"
				note="A leading dot includes the subdomains. A group in audit mode only reports the traffic."
				edited={edited}
				item={{}}
				fields={[HOSTS, anyGroup]}
				change={(form) =>
					withRule(policy, form.group, `block-${firstHost(form)}`, { action: "deny", match: form.match })
				}
			/>
			{feeds.length > 0 && (
				<FormOpener
					title="Block a feed"
					edited={edited}
					item={{ feed: feeds[0] }}
					fields={[{ key: "feed", label: "Feed", options: asOptions(feeds) }, anyGroup]}
					change={(form) => withBlockedFeed(policy, form)}
				/>
			)}
			<FormOpener
				title="Intercept a host"
				note="This allows HTTPS to the host and decrypts it. The clients must trust the interception CA."
				edited={edited}
				item={{
					group: groups[0],
					match: {
						hosts: [],
						proto: "tcp",
						dst_ports: [443],
						tls: { mode: "intercept", http: { request: { path: { prefix: ["/"] } } } },
					},
				}}
				fields={[HOSTS, oneGroup, ...HTTP_FIELDS]}
				change={(form) =>
					withRule(policy, form.group, `intercept-${firstHost(form)}`, { action: "allow", match: form.match })
				}
			/>
		</>
	);
}

export function FirstSteps({ edited }: { edited: EditedPolicy }) {
	const node = useGet<OwnNode>("node");
	const cidrs =
		node.data?.interfaces.filter(({ side }) => side !== "outside").flatMap(({ networks }) => networks) ?? [];
	const start = (
		<FormOpener
			title="Start in audit mode"
			edited={edited}
			item={{ ...GROUP.blank, id: "clients", mode: "audit", sources: { cidrs } }}
			fields={GROUP.fields}
			change={(group) => inserted(edited.policy, GROUPS, group)}
		/>
	);
	return (
		<Card title="Create the first policy" actions={(node.data || node.error) && start}>
			<ol class="steps">
				<li>Add your clients in audit mode, and apply the draft. Their traffic passes and is recorded.</li>
				<li>Let them work. Then apply the suggested rules that you want.</li>
				<li>Enforce the group. All other traffic is then denied.</li>
			</ol>
		</Card>
	);
}
