// Applies the edit in each line of standard input with the console's code, and prints the result.
import { createInterface } from "node:readline";
import { parse, patch, withComments } from "../../console/src/document/document";
import { inConsoleWords, unreadWarnings, withItemName } from "../../console/src/pages/policy/messages";
import { compareLists } from "../../console/src/pages/policy/table/draft_marks";
import { inserted, moved, removed, toggled, valueAt } from "../../console/src/pages/policy/table/edits";
import * as fields from "../../console/src/pages/policy/table/fields";
import { inFormWords, splitDeny } from "../../console/src/pages/policy/table/form_items";
import { placed } from "../../console/src/pages/policy/table/placement";
import { withItem } from "../../console/src/pages/policy/table/references";

function submitted(item, kind, typed) {
	const shown = Object.fromEntries(fields[kind].fields.map((field) => [field.key, fields.textOf(item, field)]));
	return fields.withForm(item, fields[kind].fields, { ...shown, ...typed });
}

const EDITS = {
	add: (policy, list, kind, typed) => inserted(policy, list, submitted(fields[kind].blank, kind, typed)),
	edit: (policy, path, kind, typed) => withItem(policy, path, submitted(valueAt(policy, path), kind, typed)),
	place: (policy, list, item) => placed(policy, list, item, async () => []),
	move: moved,
	delete: removed,
	toggle: toggled,
};

async function run([text, verb, ...words]) {
	if (verb === "comments") return withComments(text, ...words);
	if (verb === "marks") return compareLists(...words).marks;
	if (verb === "toast") return inConsoleWords(unreadWarnings(text, words));
	if (verb === "warning") return withItemName(words[0], parse(text).value);
	if (verb === "error") return inFormWords(text, fields[words[0]].fields);
	if (verb === "split") return splitDeny(...words);
	return patch(text, await EDITS[verb](parse(text).value, ...words));
}

createInterface({ input: process.stdin }).on("line", async (line) => {
	try {
		console.log(JSON.stringify({ text: await run(JSON.parse(line)) }));
	} catch (error) {
		console.log(JSON.stringify({ error: error.message }));
	}
});
