// Renders the selectors and the action of a rule.
import type { Mapping } from "../../document/values";
import { nowMs } from "../../lib/api";
import { capitalised, firstFew } from "../../lib/format";
import { Badge, Time } from "../../ui/layout";
import { type Kind, RULE, termsOf } from "./table/fields";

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
		if (typeof each === "boolean") return each ? "yes" : "no";
		return String(each).includes("-----BEGIN") ? "(certificate)" : each;
	});
	return firstFew(values, SHOWN_VALUES_MAX);
}

const Expiry = ({ at }: { at: string }) => (
	<p class="muted small">
		{Date.parse(at) > nowMs() ? "expires" : "expired"} <Time at={at} />
	</p>
);

export function Selectors({ of, kind = RULE }: { of: unknown; kind?: Kind }) {
	const all = flattened(of, "");
	return (
		<div class="row legend">
			{all.map(([key, value]) => {
				const { label, options } = termsOf(kind, key);
				return (
					<span key={key}>
						<span class="muted">{label}</span> {options?.[String(value)] ?? valueText(value)}
					</span>
				);
			})}
			{!all.length && (kind === RULE ? "Everything" : "Nothing")}
		</div>
	);
}

const PERMISSIONS = {
	allow_in_audit: "Allows in audit",
	allow_without_sni: "Also without SNI",
	allow_private_answers: "Private addresses",
};

/** Marks the keys with which a rule opens more than its selectors say. */
export const Permissions = ({ of }: { of: Mapping }) => (
	<>
		{Object.entries(PERMISSIONS).map(
			([key, label]) =>
				of[key] === true && (
					<p key={key}>
						<Badge tone="warn">{label}</Badge>
					</p>
				),
		)}
	</>
);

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
		{action && (
			<Badge tone={enabled === false ? undefined : /^allow$/i.test(action) ? "good" : "bad"}>
				{capitalised(action)}
			</Badge>
		)}{" "}
		{/^audit$/i.test(mode ?? "") && <Badge tone="warn">Audit only</Badge>}{" "}
		{enabled === false && <Badge>Disabled</Badge>}
		{expires && Date.parse(expires) > 0 && <Expiry at={expires} />}
	</>
);
