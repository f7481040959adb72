// Shows the buttons and forms that add, edit, move, disable and delete an item of the policy.
import { useState } from "preact/hooks";
import type { Mapping } from "../../../document/values";
import { Store, useStore } from "../../../lib/store";
import { Dialog } from "../../../ui/dialog";
import { Checkbox, Field, Form, isFirstClick, Select, type Values } from "../../../ui/form";
import { Icon, type IconName } from "../../../ui/icon";
import { toast } from "../../../ui/states";
import type { EditedPolicy } from "./edited_policy";
import { type Item, inserted, listAt, moved, type Path, removed, toggled, unusedId, valueAt } from "./edits";
import { type FieldSpec, HTTP_FIELDS, type Kind, SET, TEST, textOf, withForm } from "./fields";
import { inFormWords, requireFields, splitDeny, withoutStalePort } from "./form_items";
import { placed } from "./placement";
import { usersOfSet, withItem } from "./references";

const SHOWN_USERS_MAX = 5;

interface FormSpec {
	title: string;
	note?: string;
	edited: EditedPolicy;
	item: Item;
	fields: FieldSpec[];
	check?(item: Item): void;
	change(item: Item): Mapping | Promise<Mapping>;
}

/** An open form keeps the policy from which it started. The review merges later revisions. */
export const openForm = new Store<FormSpec | null>(null);

function Control({ item, field }: { item: Item; field: FieldSpec }) {
	const { key, label, type, options, describe, placeholder, isRequired } = field;
	const text = textOf(item, field);
	const [chosen, setChosen] = useState(text);
	if (type === "flag")
		return (
			<Checkbox name={key} initial={!!text}>
				{label}
			</Checkbox>
		);
	if (options) {
		const all = { ...options, [text]: options[text] ?? text };
		return (
			<>
				<Select label={label} name={key} options={all} initial={text} onChange={setChosen} />
				{describe?.(chosen)}
			</>
		);
	}
	return <Field label={label} name={key} defaultValue={text} placeholder={placeholder} required={isRequired} />;
}

export function OpenForm() {
	const form = useStore(openForm);
	if (!form) return null;
	const { title, note, edited, item, fields, check, change } = form;
	const close = () => openForm.set(null);
	const hidden = fields.filter((field) => field.isRare && !textOf(item, field));
	const controls = (some: FieldSpec[]) => (
		<div class="grid pair">
			{some.map((field) => (
				<Control key={field.key} item={item} field={field} />
			))}
		</div>
	);
	const submit = async (values: Values) => {
		const entered = withForm(item, fields, values);
		requireFields(entered, fields);
		check?.(entered);
		await edited.checkAndSave(await change(entered)).catch((error: Error) => {
			throw new Error(inFormWords(error.message, fields));
		});
		close();
	};
	return (
		<Dialog title={title} onClose={close}>
			<Form
				submit="Save to draft"
				onSubmit={submit}
				actions={
					<button type="button" onClick={close}>
						Cancel
					</button>
				}
			>
				{note && <p class="muted">{note}</p>}
				{controls(fields.filter((field) => !hidden.includes(field)))}
				{hidden.length > 0 && (
					<details>
						<summary>More options</summary>
						{controls(hidden)}
					</details>
				)}
			</Form>
		</Dialog>
	);
}

export const FormOpener = ({ label, ...form }: FormSpec & { label?: string }) => (
	<button type="button" aria-label={form.title} onClick={() => openForm.set(form)}>
		{label ?? form.title}
	</button>
);

export interface ListProps {
	edited: EditedPolicy;
	kind: Kind;
	list: Path;
}

/** `index` is the position in the document, and `rank` the one in evaluation order. */
type Place = { index: number; rank: number };

const isOrdered = (kind: Kind) => kind !== SET && kind !== TEST;

/** Returns the item of a form, and a second one if it needs that. */
function itemsOf({ edited, kind, list }: ListProps, entered: Item, old: Item): [Item, Item?] {
	if (kind === TEST) return [withoutStalePort(entered, old)];
	const [item, second] = splitDeny(entered, old);
	return [item, second && { ...second, id: unusedId(listAt(edited.policy, list), String(second.id)) }];
}

async function withAdded(props: ListProps, entered: Item) {
	const { edited, kind, list } = props;
	const [item, second] = itemsOf(props, entered, kind.blank);
	if (!isOrdered(kind)) return inserted(edited.policy, list, item);
	const next = await placed(edited.policy, list, item, edited.validate);
	return second ? placed(next, list, second, edited.validate) : next;
}

async function withEdited(props: ListProps & Place, entered: Item) {
	const { edited, list, index, rank } = props;
	const old = valueAt(edited.policy, [...list, index]) as Item;
	const [item, second] = itemsOf(props, entered, old);
	const next = withItem(edited.policy, [...list, index], item, item.id === old.id ? [] : await edited.runTests());
	return second ? inserted(next, list, second, rank + 1) : next;
}

export const AddButton = ({ edited, kind, list, to, blank }: ListProps & { to?: string; blank?: Item }) => (
	<FormOpener
		label={`Add a ${kind.noun}`}
		title={`Add a ${kind.noun}${to ? ` to ${to}` : ""}`}
		note={kind.note}
		edited={edited}
		item={{ ...kind.blank, ...blank }}
		fields={kind.fields}
		check={kind.check}
		change={(item) => withAdded({ edited, kind, list }, item)}
	/>
);

function requireUnused(policy: Mapping, set: string) {
	const users = usersOfSet(policy, set);
	const rest = users.length > SHOWN_USERS_MAX ? ` and ${users.length - SHOWN_USERS_MAX} more` : "";
	if (users.length)
		throw new Error(
			`The set ${set} is in use. First remove it from ${users.slice(0, SHOWN_USERS_MAX).join(", ")}${rest}.`,
		);
}

export function ItemActions(props: ListProps & Place) {
	const { edited, kind, list, index, rank } = props;
	const { policy, save } = edited;
	const path = [...list, index];
	const item = valueAt(policy, path) as Item;
	const name = `${kind.noun} ${item.id ?? item.name ?? index + 1}`;
	const button = (icon: IconName, label: string, action: () => unknown, isUnavailable = false) => (
		<button
			type="button"
			class="quiet"
			aria-label={label}
			title={label}
			disabled={isUnavailable}
			onClick={(event) =>
				isFirstClick(event) &&
				Promise.resolve()
					.then(action)
					.catch((error: Error) => toast(error.message, "bad"))
			}
		>
			<Icon name={icon} />
		</button>
	);
	const fields =
		valueAt(item, ["match", "tls", "mode"]) === "intercept" ? [...kind.fields, ...HTTP_FIELDS] : kind.fields;
	const edit = () =>
		openForm.set({
			title: `Edit ${name}`,
			note: kind.note,
			edited,
			item,
			fields,
			check: kind.check,
			change: (next) => withEdited(props, next),
		});
	const remove = () => {
		if (kind === SET) requireUnused(policy, String(item.id));
		return edited.checkAndSave(removed(policy, list, rank));
	};
	const isOff = item.enabled === false;
	return (
		<div class="icon-buttons">
			{button("edit", `Edit ${name}`, edit)}
			{isOrdered(kind) && button("up", `Move ${name} up`, () => save(moved(policy, list, rank, rank - 1)), rank === 0)}
			{isOrdered(kind) &&
				button(
					"down",
					`Move ${name} down`,
					() => save(moved(policy, list, rank, rank + 1)),
					rank === listAt(policy, list).length - 1,
				)}
			{kind !== TEST &&
				button(isOff ? "play" : "pause", `${isOff ? "Enable" : "Disable"} ${name}`, () => save(toggled(policy, path)))}
			{button("trash", `Delete ${name}`, remove)}
		</div>
	);
}
