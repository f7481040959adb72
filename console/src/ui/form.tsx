// Provides forms, fields and buttons that wait for a request and show its error.
import type { ComponentChildren, ComponentProps } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Parent } from "./layout";
import { Notice, toast } from "./states";

export type Values = Record<string, string>;

export const valuesOf = (form: HTMLFormElement): Values =>
	Object.fromEntries(
		[...new FormData(form)].map(([name, value]) => [name, value instanceof File ? value.name : value.trim()]),
	);

const differingValues = (before: Values, after: Values): Values =>
	Object.fromEntries(
		Object.keys({ ...before, ...after })
			.filter((name) => (before[name] ?? "") !== (after[name] ?? ""))
			.map((name) => [name, after[name] ?? ""]),
	);

/** Ignores a second start while the first one runs, so that a double click writes once. */
function useAction(report: (message: string) => void) {
	const [isBusy, setBusy] = useState(false);
	const run = async (action: () => unknown) => {
		if (isBusy) return;
		setBusy(true);
		try {
			await action();
		} catch (error) {
			report((error as Error).message);
		}
		setBusy(false);
	};
	return { isBusy, run };
}

export interface FormProps extends Parent {
	submit: string;
	isDangerous?: boolean;
	/** `touched` has the fields that differ from when the form appeared. A checkbox that was cleared is empty. */
	onSubmit(values: Values, touched: Values): unknown;
}

export function Form({
	submit,
	isDangerous,
	onSubmit,
	actions,
	children,
}: FormProps & { actions?: ComponentChildren }) {
	const [error, setError] = useState("");
	const { isBusy, run } = useAction(setError);
	const element = useRef<HTMLFormElement>(null);
	const initial = useRef<Values>({});
	useLayoutEffect(() => {
		if (element.current) initial.current = valuesOf(element.current);
	}, []);
	const send = (event: Event) => {
		event.preventDefault();
		const values = valuesOf(event.currentTarget as HTMLFormElement);
		setError("");
		run(() => onSubmit(values, differingValues(initial.current, values)));
	};
	return (
		<form ref={element} class="stack" onSubmit={send}>
			{children}
			{error && <Notice tone="bad">{error}</Notice>}
			<div class="row end">
				{actions}
				<button type="submit" class={isDangerous ? "danger" : "primary"} aria-disabled={isBusy}>
					{submit}
				</button>
			</div>
		</form>
	);
}

/** The second click of a double click can meet another button that has moved to the same place. */
export const isFirstClick = (event: MouseEvent) => event.detail < 2;

export function ActionButton({ action, isPrimary, children }: Parent & { action(): unknown; isPrimary?: boolean }) {
	const { isBusy, run } = useAction((message) => toast(message, "bad"));
	return (
		<button
			type="button"
			class={isPrimary ? "primary" : ""}
			aria-disabled={isBusy}
			onClick={(event) => isFirstClick(event) && run(action)}
		>
			{children}
		</button>
	);
}

export function Field({ label, hint, ...input }: { label: string; hint?: string } & ComponentProps<"input">) {
	const id = useId();
	return (
		<div class="field">
			<label for={id}>{label}</label>
			<input
				id={id}
				autocomplete="off"
				autocapitalize="off"
				spellcheck={false}
				aria-describedby={hint && `${id}-hint`}
				{...input}
			/>
			{hint && (
				<span id={`${id}-hint`} class="muted small">
					{hint}
				</span>
			)}
		</div>
	);
}

/** The values of a form are texts, so the file goes to `onChange`. */
export function FileField({
	onChange,
	...field
}: {
	label: string;
	name: string;
	hint?: string;
	required?: boolean;
	onChange(file?: File): void;
}) {
	const report = (event: Event) => onChange((event.currentTarget as HTMLInputElement).files?.[0]);
	// Choosing the same path again counts as cancelling, although the content can be new.
	return <Field required {...field} type="file" onChange={report} onCancel={report} />;
}

export function Lines({ label, hint, ...area }: { label: string; hint: string } & ComponentProps<"textarea">) {
	const id = useId();
	return (
		<div class="field">
			<label for={id}>{label}</label>
			<textarea id={id} rows={2} autocomplete="off" spellcheck={false} aria-describedby={`${id}-hint`} {...area} />
			<span id={`${id}-hint`} class="muted small">
				{hint}
			</span>
		</div>
	);
}

/** `options` maps each value to its label. */
interface Choice {
	label: string;
	options: Values;
}

export function Select({
	label,
	name,
	options,
	initial,
	onChange,
}: Choice & { name: string; initial?: string | null; onChange?(value: string): void }) {
	const [value, setValue] = useState(initial ?? Object.keys(options)[0]);
	return (
		<label class="field">
			{label}
			<select
				name={name}
				value={value}
				onChange={({ currentTarget }) => {
					setValue(currentTarget.value);
					onChange?.(currentTarget.value);
				}}
			>
				{Object.entries(options).map(([each, text]) => (
					<option key={each} value={each}>
						{text}
					</option>
				))}
			</select>
		</label>
	);
}

export const Checkbox = ({ name, initial, children }: Parent & { name: string; initial?: boolean }) => (
	<label class="checkbox">
		<input type="checkbox" name={name} defaultChecked={initial} />
		{children}
	</label>
);

export const Segments = ({
	label,
	options,
	value,
	onChange,
}: Choice & { value: string; onChange(value: string): void }) => (
	<fieldset class="segments" aria-label={label}>
		{Object.entries(options).map(([each, text]) => (
			<button key={each} type="button" aria-pressed={each === value} onClick={() => onChange(each)}>
				{text}
			</button>
		))}
	</fieldset>
);
