// Refreshes, edits, approves and deletes a feed.
import { useState } from "preact/hooks";
import { write } from "../../lib/api";
import type { Feed } from "../../lib/api_types";
import { writeIfUnchanged } from "../../lib/stale_writes";
import { FormButton, ObjectButton } from "../../ui/dialog";
import { ActionButton, FileField } from "../../ui/form";
import { toast } from "../../ui/states";
import { EditFeed } from "./edit_feed";
import { apiPathOf, base64Of, isUploaded } from "./feed";

function UploadButton({ name }: { name: string }) {
	const [file, setFile] = useState<File>();
	const upload = async () => {
		const response = await write("POST", `${apiPathOf(name)}/refresh`, { content_base64: await base64Of(file) });
		const { held }: Feed = await response.json();
		toast(`The new version of ${name} ${held ? "awaits approval" : "is enforced"}.`, held ? "warn" : "good");
	};
	return (
		<FormButton label="Upload" title={`Upload a new version of ${name}`} submit="Upload" onSubmit={upload}>
			<FileField label="File" name="file" onChange={setFile} />
			<p>The file replaces all entries of the feed.</p>
		</FormButton>
	);
}

async function refresh(name: string) {
	await write("POST", `${apiPathOf(name)}/refresh`, {});
	toast(`The download of ${name} has started.`);
}

export const FeedActions = ({ feed }: { feed: Feed }) => (
	<>
		{isUploaded(feed) ? (
			<UploadButton name={feed.name} />
		) : (
			<ActionButton action={() => refresh(feed.name)}>Refresh</ActionButton>
		)}
		<EditFeed feed={feed} />
		<ObjectButton
			object={feed}
			form={(seen) => ({
				label: "Delete",
				title: `Delete ${seen.name}`,
				submit: "Delete",
				isDangerous: true,
				onSubmit: () => writeIfUnchanged(seen, "DELETE", apiPathOf(seen.name)),
				children: (
					<p>
						This deletes the definition of the feed and its entries.
						{seen.threat_severity !== "none" && " They will no longer be reported or denied as threats."}
					</p>
				),
			})}
		/>
	</>
);

export const ApproveButton = ({ name, id }: { name: string; id: string }) => (
	<FormButton
		label="Approve"
		title={`Approve the held version of ${name}`}
		submit="Approve"
		onSubmit={() => write("POST", `${apiPathOf(name)}/approve?id=${id}`)}
	>
		<p>The held version replaces the enforced one immediately.</p>
	</FormButton>
);
