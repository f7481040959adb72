// Lists the changed fields of sets, groups and rules. Example packets cannot show a swapped feed or an HTTP path.
import type { FieldChange } from "../../lib/api_types";
import { plural } from "../../lib/format";
import { Badge } from "../../ui/layout";

const FIELDS_MAX = 50;

function wordsOf(value: unknown): string {
	if (value == null) return "not set";
	if (Array.isArray(value)) return value.map(wordsOf).join(", ");
	return typeof value === "object" ? JSON.stringify(value) : String(value);
}

/** The fields of a set have only the items that are removed and added. */
const changeOf = ({ field, from, to }: FieldChange) =>
	field.startsWith("sets.")
		? [from && `removes ${wordsOf(from)}`, to && `adds ${wordsOf(to)}`].filter(Boolean).join("; ")
		: `${wordsOf(from)} → ${wordsOf(to)}`;

export const ChangedFields = ({ fields }: { fields: FieldChange[] }) => (
	<>
		{fields.slice(0, FIELDS_MAX).map((change) => (
			<p key={`${change.path} ${change.field}`}>
				<Badge>Edits</Badge> {change.path} {change.field} <span class="muted">{changeOf(change)}</span>
			</p>
		))}
		{fields.length > FIELDS_MAX && <p class="muted">{plural(fields.length - FIELDS_MAX, "more field")} changed.</p>}
	</>
);
