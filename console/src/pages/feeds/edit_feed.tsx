// Changes the settings of a feed that the user has touched, and keeps all others.
import { useState } from "preact/hooks";
import type { Feed } from "../../lib/api_types";
import { baseForChanges, writeIfUnchanged } from "../../lib/stale_writes";
import { ObjectButton } from "../../ui/dialog";
import type { Values } from "../../ui/form";
import { toast } from "../../ui/states";
import { apiPathOf } from "./feed";
import { changesOf, FeedFields } from "./feed_fields";

async function save(seen: Feed, touched: Values, file?: File) {
	const changes = await changesOf(touched, file);
	if (!Object.keys(changes).length) return;
	const now = await baseForChanges("feeds", "name", seen, changes);
	const { held }: Feed = await (await writeIfUnchanged(now, "PATCH", apiPathOf(seen.name), changes)).json();
	toast(`${seen.name} is saved.${held ? " A new version awaits approval." : ""}`, held ? "warn" : "good");
}

export function EditFeed({ feed }: { feed: Feed }) {
	const [file, setFile] = useState<File>();
	return (
		<ObjectButton
			object={feed}
			form={(seen) => ({
				label: "Edit",
				title: `Edit ${seen.name}`,
				submit: "Save",
				onSubmit: (_, touched) => save(seen, touched, file),
				children: <FeedFields feed={seen} onFile={setFile} />,
			})}
		/>
	);
}
