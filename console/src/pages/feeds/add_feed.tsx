// Previews and stores a new feed.
import { useEffect, useRef, useState } from "preact/hooks";
import { get, post, write } from "../../lib/api";
import type { CatalogueEntry, Feed, FeedVersion } from "../../lib/api_types";
import { useLoad } from "../../lib/resource";
import { Dialog } from "../../ui/dialog";
import { Form, type Values, valuesOf } from "../../ui/form";
import { Loaded, toast } from "../../ui/states";
import { Licence } from "./catalogue";
import { apiPathOf } from "./feed";
import { FeedFields, requestOf } from "./feed_fields";
import { VersionView } from "./version";

/** These fields do not change what the appliance takes from a list. */
const NOT_PREVIEWED = ["name", "interval", "severity"];

function Preview({ values, file }: { values: Values; file?: File }) {
	const preview = useLoad("preview", async (signal) =>
		post<FeedVersion>("feed-previews", await requestOf(values, file), signal),
	);
	const element = useRef<HTMLDivElement>(null);
	useEffect(() => {
		element.current?.scrollIntoView({ block: "start" });
	}, [preview.data, preview.error]);
	return (
		<div ref={element} class="panel-footer">
			<Loaded resource={preview}>{(version) => <VersionView title="Preview" version={version} />}</Loaded>
		</div>
	);
}

export function AddFeed({ entry, onClose }: { entry?: CatalogueEntry; onClose(): void }) {
	const [file, setFile] = useState<File>();
	const [previewed, setPreviewed] = useState<Values>();
	const add = async (values: Values) => {
		const { name = "" } = values;
		const request = await requestOf(values, file);
		// The page's list can be out of date.
		if ((await get<Feed[]>("feeds")).some((feed) => feed.name === name))
			throw new Error(`A feed named ${name} exists. Choose another name, or close this form and edit that feed.`);
		await write("PUT", `${apiPathOf(name)}?replace=false`, request);
		toast(`${name} is stored.`);
		onClose();
	};
	const forgetOutdated = ({ target, type }: Event) => {
		const { name } = target as HTMLInputElement;
		// Rendering between the two events of a select element would undo the choice.
		if ((type === "change") !== target instanceof HTMLSelectElement) return;
		if (!NOT_PREVIEWED.includes(name)) setPreviewed(undefined);
	};
	const previewButton = (
		<button
			type="button"
			aria-disabled={Boolean(previewed)}
			onClick={({ currentTarget: { form } }) => !previewed && form?.reportValidity() && setPreviewed(valuesOf(form))}
		>
			Preview
		</button>
	);
	return (
		<Dialog title="Add a feed" isPanel onClose={onClose}>
			{entry && (
				<p class="muted">
					{entry.title} has this licence: <Licence {...entry} />. To deny its entries, add it here and then choose
					"Block a feed" on the page Policy.
				</p>
			)}
			<Form submit="Add" onSubmit={add} actions={previewButton}>
				<div class="stack" onInput={forgetOutdated} onChange={forgetOutdated}>
					<FeedFields entry={entry} onFile={setFile} />
				</div>
			</Form>
			{previewed && <Preview values={previewed} file={file} />}
		</Dialog>
	);
}
