// Renders the selectors and the action of a rule.
import { nowMs } from "../../lib/api";
import { exact } from "../../lib/format";
import { Badge, Time } from "../../ui/layout";

const SHOWN_VALUES_MAX = 6;

/** Lists nested keys by their path, such as tls.http.request.methods, and omits those without a value. */
function flattened(value: unknown, path: string): [string, unknown][] {
	if (value === null || value === undefined || (Array.isArray(value) && !value.length)) return [];
	if (typeof value !== "object" || Array.isArray(value)) return [[path, value]];
	return Object.entries(value).flatMap(([key, inner]) => flattened(inner, path ? `${path}.${key}` : key));
}

function valueText(value: unknown): string {
	const values = [value].flat().map((each) => {
		if (typeof each === "object")
			return flattened(each, "")
				.map(([key, inner]) => `${key} ${valueText(inner)}`)
				.join(" ");
		return String(each).includes("-----BEGIN") ? "(certificate)" : each;
	});
	const hidden = values.length - SHOWN_VALUES_MAX;
	return values.slice(0, SHOWN_VALUES_MAX).join(", ") + (hidden > 0 ? ` and ${exact(hidden)} more` : "");
}

const Expiry = ({ at }: { at: string }) => (
	<p class="muted small">
		{Date.parse(at) > nowMs() ? "expires" : "expired"} <Time at={at} />
	</p>
);

export function Selectors({ of, none = "everything" }: { of: unknown; none?: string }) {
	const all = flattened(of, "");
	return (
		<div class="row legend">
			{all.map(([key, value]) => (
				<span key={key}>
					<span class="muted">{key}</span> {valueText(value)}
				</span>
			))}
			{!all.length && none}
		</div>
	);
}

export const Action = ({
	action,
	mode,
	expires,
	enabled,
}: {
	action?: string;
	mode?: string;
	expires?: string | null;
	enabled?: boolean;
}) => (
	<>
		{action && <Badge tone={enabled === false ? undefined : /^allow$/i.test(action) ? "good" : "bad"}>{action}</Badge>}{" "}
		{/^audit$/i.test(mode ?? "") && <Badge tone="warn">audit</Badge>} {enabled === false && <Badge>disabled</Badge>}
		{expires && Date.parse(expires) > 0 && <Expiry at={expires} />}
	</>
);
