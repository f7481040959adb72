// Shows the empty, loading and error states of a view, and the result of an action.
import type { ComponentChildren } from "preact";
import { capitalised } from "../lib/format";
import type { Resource } from "../lib/resource";
import { nodeRole } from "../lib/session";
import { Store, useStore } from "../lib/store";
import { Icon, type IconName } from "./icon";
import type { Parent, Tone } from "./layout";

const TOAST_MS = 5000;

export const Notice = ({ tone, actions, children }: Parent & { tone: Tone; actions?: ComponentChildren }) => (
	<div class={`notice ${tone}`} role={tone === "bad" ? "alert" : "status"}>
		<Icon name={tone} />
		<div class="notice-text">{children}</div>
		{actions && <div class="row">{actions}</div>}
	</div>
);

export function Warnings({ texts }: { texts?: (string | null)[] }) {
	const lines = texts?.filter(Boolean).join("\n");
	return lines ? <Notice tone="warn">{lines}</Notice> : null;
}

export const Headline = ({ tone, title, children }: Parent & { tone: Tone; title: string }) => (
	<div class={`headline ${tone}`}>
		<Icon name={tone} />
		<div>
			<strong role="status">{title}</strong>
			<div class="muted">{children}</div>
		</div>
	</div>
);

export const Empty = ({ icon, title, children }: Parent & { icon: IconName; title: string }) => (
	<div class="empty">
		<Icon name={icon} />
		<strong>{title}</strong>
		<p class="muted">{children}</p>
	</div>
);

/** Renders the data of a resource. After an error the last data stays visible below the message. */
export function Loaded<T>({ resource, children }: { resource: Resource<T>; children(data: T): ComponentChildren }) {
	const { data, error, reload } = resource;
	// A data plane refuses what only its control plane has, and a retry would not change that.
	if (nodeRole.value === "data-plane" && data === undefined && (error?.status === 403 || error?.status === 404))
		return <Notice tone="info">{capitalised(error.message)}</Notice>;
	return (
		<>
			{error && (
				<Notice
					tone={data ? "warn" : "bad"}
					actions={
						<button type="button" onClick={reload}>
							Retry
						</button>
					}
				>
					{data && "This data is not current. "}
					{error.message}
				</Notice>
			)}
			{data !== undefined && children(data)}
			{data === undefined && !error && (
				<div class="skeleton" role="status" aria-label="Loading">
					<i />
					<i />
					<i />
				</div>
			)}
		</>
	);
}

const message = new Store<{ text: string; tone: Tone } | null>(null);

/** Reports the result of an action. Only a success disappears automatically. */
export function toast(text: string, tone: Tone = "good") {
	const shown = { text, tone };
	message.set(shown);
	if (tone === "good") setTimeout(() => message.value === shown && message.set(null), TOAST_MS);
}

/** Shows the warnings in the response to a write. */
export function toastWarnings({ headers }: Response) {
	const warnings = headers.get("x-neuwerk-warning");
	if (warnings) toast(warnings.replaceAll("`, ", "`\n"), "warn");
}

export function Toast() {
	const shown = useStore(message);
	const dismiss = (
		<button type="button" class="quiet" aria-label="Dismiss" onClick={() => message.set(null)}>
			<Icon name="close" />
		</button>
	);
	return (
		<div class="toast" aria-live="polite">
			{shown && (
				<Notice tone={shown.tone} actions={dismiss}>
					{shown.text}
				</Notice>
			)}
		</div>
	);
}
