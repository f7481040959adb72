// Applies the edits or the merge in each line of standard input with the console's code, and prints the result.
import { createInterface } from "node:readline";
import { mergeTexts, parse, patch } from "../../console/src/document/document";
import { mergeLines } from "../../console/src/editor/line_diff";
import { inserted, moved, removed, toggled, valueAt, withValue } from "../../console/src/pages/policy/table/edits";
import * as fields from "../../console/src/pages/policy/table/fields";

function submitted(item, kind, typed) {
	const shown = Object.fromEntries(fields[kind].fields.map((field) => [field.key, fields.textOf(item, field)]));
	return fields.withForm(item, fields[kind].fields, { ...shown, ...typed });
}

const EDITS = {
	add: (policy, list, kind, typed) => inserted(policy, list, submitted(fields[kind].blank, kind, typed)),
	edit: (policy, path, kind, typed) => withValue(policy, path, submitted(valueAt(policy, path), kind, typed)),
	move: moved,
	delete: removed,
	toggle: toggled,
};

function run([text, verb, ...words]) {
	if (verb === "merge") return mergeTexts(text, ...words, () => mergeLines(text, ...words));
	return patch(text, EDITS[verb](parse(text).value, ...words));
}

createInterface({ input: process.stdin }).on("line", (line) => {
	try {
		console.log(JSON.stringify({ text: run(JSON.parse(line)) }));
	} catch (error) {
		console.log(JSON.stringify({ error: error.message }));
	}
});
