// Shows modal dialogs and side panels. The browser's dialog element handles the focus and the Escape key.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Form, type FormProps } from "./form";
import { Icon } from "./icon";
import type { Parent } from "./layout";

export function Dialog({
	title,
	isPanel,
	onClose,
	children,
}: Parent & { title: string; isPanel?: boolean; onClose(): void }) {
	const element = useRef<HTMLDialogElement>(null);
	useLayoutEffect(() => {
		const dialog = element.current;
		dialog?.showModal();
		if (!isPanel) dialog?.querySelector<HTMLElement>("input, select")?.focus();
		return () => dialog?.close(); // This returns the focus to the button that opened it.
	}, [isPanel]);
	// A file field also sends this event, when its picker closes without a new file.
	const cancel = (event: Event) => event.target === event.currentTarget && onClose();
	return (
		<dialog ref={element} class={isPanel ? "panel" : ""} aria-label={title} onCancel={cancel}>
			<div class="dialog-title">
				<h2>{title}</h2>
				<button type="button" class="quiet" aria-label="Close" onClick={onClose}>
					<Icon name="close" />
				</button>
			</div>
			<div class="stack">{children}</div>
		</dialog>
	);
}

type FormButtonProps = FormProps & { label?: ComponentChildren; title: string; isPrimary?: boolean };

/** Shows a button that opens a form. The form closes when `onSubmit` has succeeded. */
export function FormButton({
	label,
	title,
	isPrimary,
	onOpen,
	onSubmit,
	...form
}: FormButtonProps & { onOpen?(): void }) {
	const [isOpen, setOpen] = useState(false);
	const open = () => {
		onOpen?.();
		setOpen(true);
	};
	const close = () => setOpen(false);
	return (
		<>
			<button type="button" class={isPrimary ? "primary" : ""} onClick={open}>
				{isPrimary && <Icon name="plus" />}
				{label ?? title}
			</button>
			{isOpen && (
				<Dialog title={title} onClose={close}>
					<Form
						{...form}
						onSubmit={async (values, touched) => {
							await onSubmit(values, touched);
							close();
						}}
						actions={
							<button type="button" onClick={close}>
								Cancel
							</button>
						}
					/>
				</Dialog>
			)}
		</>
	);
}

/** Opens a form for a polled object. The form keeps the state that the user saw when opening it. */
export function ObjectButton<T>({ object, form }: { object: T; form(seen: T): FormButtonProps }) {
	const [seen, setSeen] = useState(object);
	const { label, title } = form(object);
	return <FormButton {...form(seen)} label={label ?? title} onOpen={() => setSeen(object)} />;
}
