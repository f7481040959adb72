// Completes keys and values from the policy schema in the appliance's OpenAPI document.
import type { Completion, CompletionContext } from "@codemirror/autocomplete";
import { get } from "../lib/api";
import { positionAt } from "./yaml_position";

interface Schema {
	$ref?: string;
	anyOf?: Schema[];
	items?: Schema;
	properties?: Record<string, Schema>;
	enum?: unknown[];
	examples?: unknown[];
	description?: string;
}

let schemas: Record<string, Schema> | undefined;

/** Follows references, alternatives and list items. */
function variants(schema?: Schema): Schema[] {
	if (!schema) return [];
	const referenced = schemas?.[schema.$ref?.split("/").at(-1) ?? ""];
	return [schema, ...[referenced, schema.items, ...(schema.anyOf ?? [])].flatMap(variants)];
}

const keysOf = (schema: Schema): Completion[] =>
	Object.entries(schema.properties ?? {}).map(([key, { description }]) => ({
		label: key,
		apply: `${key}: `,
		info: description,
	}));

const valuesOf = (schema: Schema): Completion[] =>
	(schema.enum ?? schema.examples ?? []).map((value) => ({ label: String(value) }));

export async function completePolicy(context: CompletionContext) {
	const word = context.matchBefore(/\w*/);
	const position = word && (word.text || context.explicit) && positionAt(context.state.doc, word.from);
	if (!position) return null;
	schemas ??= (await get<{ components: { schemas: typeof schemas } }>("openapi.json")).components.schemas;
	let found = variants(schemas?.Policy);
	for (const key of position.path) found = found.flatMap((schema) => variants(schema.properties?.[key]));
	return { from: word.from, options: found.flatMap(position.isValue ? valuesOf : keysOf), validFor: /^\w*$/ };
}
