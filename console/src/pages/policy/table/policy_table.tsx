// Shows the groups, rules, port forwards, sets and tests of the draft or the current policy.
import type { ComponentChildren } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { withQuery } from "../../../lib/api";
import type { RulePage, RuleUsage } from "../../../lib/api_types";
import { exact } from "../../../lib/format";
import { useGet, useLoad } from "../../../lib/resource";
import { useUrl } from "../../../lib/router";
import { mayWritePolicy } from "../../../lib/session";
import { PartialNotice } from "../../../ui/coverage";
import { ActionButton } from "../../../ui/form";
import { Badge, Card, Time } from "../../../ui/layout";
import { Loaded, Notice } from "../../../ui/states";
import { Table } from "../../../ui/table";
import { Action, Permissions, Selectors } from "../cells";
import { DraftBar } from "../draft_bar";
import { useCurrentRevision } from "../status";
import { compareLists, type LaterVersion, laterVersions, type Mark, nameOf } from "./draft_marks";
import { type Current, type EditedPolicy, loadCurrent, TABLE_RULES_MAX, useEditedPolicy } from "./edited_policy";
import { type Item, inOrder, listAt, withValue } from "./edits";
import { DEFAULTS, FORWARD, GROUP, INJECTION, RULE, SET, TEST } from "./fields";
import { FixableWarnings } from "./fixable_warnings";
import { AddButton, FormOpener, ItemActions, type ListProps, OpenForm, openForm } from "./item_form";
import { ReplacedPresets } from "./presets";
import { FirstSteps, Shortcuts } from "./shortcuts";
import { forgetSteps, UndoButton } from "./undo";

const SHOWN_GROUPS_MAX = 50;
const SECTIONS = [
	{ key: "inbound", title: "Port forwards", kind: FORWARD },
	{ key: "inject", title: "Secret injection", kind: INJECTION },
	{ key: "sets", title: "Sets", kind: SET },
	{ key: "tests", title: "Tests", kind: TEST },
];

const contains = (value: unknown, search = "") =>
	JSON.stringify(value).toLowerCase().includes(search.trim().toLowerCase());
const ranked = (items: Item[]) => inOrder(items).map((each, rank) => ({ ...each, rank }));
type Ranked = ReturnType<typeof ranked>[number];

function detailsOf({ id, name, description, enabled, action, expect, expires, ...rest }: Item) {
	return "match" in rest ? rest.match : rest;
}

const DraftMark = ({ mark }: { mark?: Mark }) => (mark ? <Badge tone="info">Draft: {mark}</Badge> : null);

/** The row still shows what the draft started from, although that is no longer in force. */
const LaterMark = ({ edited, version }: { edited: EditedPolicy; version?: LaterVersion }) =>
	version && (!version.item || version.isChanged) ? (
		<Badge tone="warn">
			{version.item ? "Differs" : "Not"} in revision {edited.later?.revision}
		</Badge>
	) : null;

interface ItemsProps extends ListProps {
	/** The owner of rules that count hits. */
	group?: Item;
	uses: RuleUsage[];
	/** The items from before the draft, and those of a revision that was written since. */
	base: Item[];
	later?: Item[];
}

const Deleted = ({ items, noun }: { items: Item[]; noun: string }) =>
	items.length ? (
		<p class="muted">
			<Badge tone="info">Draft: deleted</Badge> {items.map((item) => `${noun} ${nameOf(item)}`).join(", ")}
		</p>
	) : null;

function Items({ group, uses, base, later, ...list }: ItemsProps) {
	const versions = later && laterVersions(base, later);
	const { origins, marks, deleted } = useMemo(
		() => compareLists(base, listAt(list.edited.policy, list.list)),
		[list.edited, String(list.list)],
	);
	const { q, rule } = Object.fromEntries(useUrl().searchParams);
	const owner = { ...group, rules: null };
	const rows = ranked(listAt(list.edited.policy, list.list)).filter(
		({ item }) => (!rule || String(item.id) === rule) && contains([owner, item], q),
	);
	const hits = ({ item }: Ranked) => {
		const use = uses.find((each) => each.group === String(group?.id) && each.rule === String(item.id));
		return (
			use && (
				<>
					{exact(use.hits)}
					<p class="muted small">
						<Time at={use.last_used} absent="" />
					</p>
				</>
			)
		);
	};
	const columns = {
		Name: ({ item, rank }: Ranked) => (
			<>
				{item.id === undefined ? (
					String(item.name ?? "–")
				) : (
					<a href={withQuery("/policy/editor", { group: group?.id, rule: item.id })}>
						<strong>{item.id}</strong>
					</a>
				)}{" "}
				<DraftMark mark={marks[rank]} />{" "}
				<LaterMark edited={list.edited} version={versions?.get(origins[rank] ?? item)} />
				<p class="muted small">{item.description}</p>
			</>
		),
		[list.kind === TEST ? "Expects" : group ? "Action" : "State"]: ({ item }: Ranked) => (
			<>
				<Action
					{...item}
					action={item.action ?? (group ? "allow" : (item.expect as string))}
					mode={item.mode ?? group?.mode}
				/>
				<Permissions of={item} />
			</>
		),
		[list.kind === SET ? "Content" : "Match"]: ({ item }: Ranked) => (
			<Selectors of={detailsOf(item)} kind={list.kind} />
		),
		...(group && { Hits: hits }),
	};
	const keyOf = ({ item, index }: Ranked) =>
		rows.find((row) => row.item.id === item.id)?.index === index ? `id ${item.id}` : index;
	return (
		<div class="policy-items">
			<Table<Ranked>
				label={`${group?.id ?? "All"} ${list.kind.noun}s`}
				rows={rows}
				rowKey={keyOf}
				columns={columns}
				actions={mayWritePolicy() && (({ index, rank }) => <ItemActions {...list} index={index} rank={rank} />)}
			/>
			<Deleted items={deleted} noun={list.kind.noun} />
		</div>
	);
}

interface GroupProps extends Ranked {
	edited: EditedPolicy;
	uses: RuleUsage[];
	/** The group before the draft. */
	origin?: Item;
	mark?: Mark;
	version?: LaterVersion;
}

function Group({ edited, uses, item, index, rank, origin, mark, version }: GroupProps) {
	const { id, description, sources, mode, enabled, default_action, threat_action, any_resolver } = item;
	const rules = { edited, kind: RULE, list: ["source_groups", index, "rules"] };
	const actions = (
		<>
			<AddButton {...rules} to={id} blank={{ action: /^allow$/i.test(String(default_action)) ? "deny" : "allow" }} />
			<ItemActions edited={edited} kind={GROUP} list={["source_groups"]} index={index} rank={rank} />
		</>
	);
	const enforce = (
		<ActionButton action={() => edited.save(withValue(edited.policy, ["source_groups", index, "mode"], "enforce"))}>
			Enforce {id}
		</ActionButton>
	);
	return (
		<Card title={String(id)} note={description} actions={mayWritePolicy() && actions}>
			<div class="row">
				<DraftMark mark={mark} />
				<LaterMark edited={edited} version={version} />
				<Action enabled={enabled} />
				<Selectors of={{ ...Object(sources), mode, threat_action, any_resolver }} kind={GROUP} />
			</div>
			{mode === "audit" && (
				<Notice tone="info" actions={mayWritePolicy() && enforce}>
					This group only reports what it would deny. Apply the{" "}
					<a href={withQuery("/policy/suggestions", { group: id })}>suggested rules</a> before you enforce it.
				</Notice>
			)}
			<Items
				{...rules}
				group={item}
				uses={uses}
				base={listAt(origin, ["rules"])}
				later={version && listAt(version.item, ["rules"])}
			/>
			<div class="muted">
				If no rule matches:{" "}
				{default_action ? <Action action={String(default_action)} mode={mode} /> : "the next group decides"}
			</div>
		</Card>
	);
}

function DefaultPolicy({ edited }: { edited: EditedPolicy }) {
	const { policy, base, later } = edited;
	const version = later && { item: later.policy, isChanged: later.policy.default_policy !== base.default_policy };
	return (
		<div class="card">
			<div class="row spread">
				<div>
					If no group decides: <Action action={String(policy.default_policy ?? "as in config.yaml")} />
					<DraftMark mark={policy.default_policy === base.default_policy ? undefined : "changed"} />
					<LaterMark edited={edited} version={version} />
				</div>
				{mayWritePolicy() && (
					<FormOpener
						title="Change the default"
						edited={edited}
						item={policy}
						fields={DEFAULTS.fields}
						change={(next) => next}
					/>
				)}
			</div>
		</div>
	);
}

function Sections({ edited }: { edited: EditedPolicy }) {
	const { policy, base, later } = edited;
	const { q, group } = Object.fromEntries(useUrl().searchParams);
	const hits = useGet<RulePage>(`policy/rules?limit=${TABLE_RULES_MAX}`, 5000).data;
	const uses = hits?.items ?? [];
	const all = ranked(listAt(policy, ["source_groups"]));
	const { origins, marks, deleted } = compareLists(listAt(base, ["source_groups"]), listAt(policy, ["source_groups"]));
	const versions = later && laterVersions(listAt(base, ["source_groups"]), listAt(later.policy, ["source_groups"]));
	const groups = all.filter(({ item }) => (!group || String(item.id) === group) && contains(item, q));
	return (
		<>
			<PartialNotice answer={hits} />
			{!all.length && mayWritePolicy() && <FirstSteps edited={edited} />}
			{groups.slice(0, SHOWN_GROUPS_MAX).map((each) => (
				<Group
					key={each.item.id}
					{...each}
					edited={edited}
					uses={uses}
					origin={origins[each.rank]}
					mark={marks[each.rank]}
					version={versions?.get(origins[each.rank] ?? each.item)}
				/>
			))}
			<Deleted items={deleted} noun={GROUP.noun} />
			{groups.length > SHOWN_GROUPS_MAX && (
				<Notice tone="info">Search to see the other {exact(groups.length - SHOWN_GROUPS_MAX)} groups.</Notice>
			)}
			<DefaultPolicy edited={edited} />
			{SECTIONS.filter(({ key }) => !group || group === key).map(({ key, title, kind }) => (
				<Card
					key={key}
					title={title}
					note={!listAt(policy, [key]).length && "None"}
					actions={mayWritePolicy() && <AddButton edited={edited} kind={kind} list={[key]} />}
				>
					<Items
						edited={edited}
						kind={kind}
						list={[key]}
						base={listAt(base, [key])}
						later={later && listAt(later.policy, [key])}
						group={kind === FORWARD ? { id: key } : undefined}
						uses={uses}
					/>
				</Card>
			))}
		</>
	);
}

function Document({ current, onReset }: { current: Current; onReset(): void }) {
	const edited = useEditedPolicy(current);
	return (
		<>
			<DraftBar onReset={onReset}>
				{!(edited instanceof Error) && <Shortcuts edited={edited} />}
				<UndoButton />
			</DraftBar>
			{!(edited instanceof Error) && <FixableWarnings current={current} policy={edited.policy} />}
			<ReplacedPresets key={current.source.revision} />
			{edited instanceof Error ? (
				<Notice tone="warn">
					The table cannot show this text. {edited.message} Use the <a href="/policy/editor">editor</a>.
				</Notice>
			) : (
				<Sections edited={edited} />
			)}
		</>
	);
}

export function PolicyTable({ whenTooLarge }: { whenTooLarge: ComponentChildren }) {
	const [resetCount, setResetCount] = useState(0);
	const current = useLoad(String(resetCount), loadCurrent);
	const revision = useCurrentRevision();
	useEffect(() => {
		if (current.data !== undefined && current.data?.source.revision !== revision) current.reload();
	}, [revision, current.data === undefined]);
	useEffect(() => () => openForm.set(null), []);
	useEffect(() => forgetSteps, []);
	const reset = () => {
		forgetSteps();
		setResetCount(resetCount + 1);
	};
	return (
		<>
			<Loaded resource={current}>
				{(data) =>
					data ? (
						<Document current={data} onReset={reset} />
					) : (
						<>
							<Notice tone="info">This policy is too large for forms. Change it in the editor.</Notice>
							{whenTooLarge}
						</>
					)
				}
			</Loaded>
			<OpenForm />
		</>
	);
}
