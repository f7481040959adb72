// Shows a search field that keeps its text in the URL parameter `q`.
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { setParameters, useParameter } from "../lib/router";
import { Icon } from "./icon";

const TYPING_PAUSE_MS = 200;

export function Search({ placeholder }: { placeholder: string }) {
	const inUrl = useParameter("q");
	const [text, setText] = useState(inUrl);
	useLayoutEffect(() => setText(inUrl), [inUrl]);
	useEffect(() => {
		const timer = setTimeout(
			() => text !== inUrl && setParameters({ q: text, offset: null }, "replaceState"),
			TYPING_PAUSE_MS,
		);
		return () => clearTimeout(timer);
	}, [text]);
	return (
		<div class="search">
			<Icon name="search" />
			<input
				type="search"
				name="q"
				aria-label="Filter"
				autocomplete="off"
				autocapitalize="off"
				spellcheck={false}
				placeholder={placeholder}
				value={text}
				onInput={(event) => setText(event.currentTarget.value)}
			/>
		</div>
	);
}
