// Starts the pages of the manual: applies the console's theme, and shows search results in place of the article.
import "./manual.css";
import { startTheme } from "../lib/theme";
import { type Hit, loadSearch } from "./search";

const root = new URL(".", (document.currentScript as HTMLScriptElement).src);
const find = <Found extends HTMLElement>(selector: string) => document.querySelector(selector) as Found;
const input = find<HTMLInputElement>("input[type=search]");
let search: ReturnType<typeof loadSearch> | undefined;

function listItem({ location, title, excerpt }: Hit) {
	const item = document.createElement("li");
	item.append(
		Object.assign(document.createElement("a"), { href: new URL(location, root), textContent: title }),
		Object.assign(document.createElement("p"), { textContent: excerpt }),
	);
	return item;
}

async function showResults() {
	find("article").hidden = input.value.trim() !== "";
	find("#results").hidden = !find("article").hidden;
	if (find("#results").hidden) return;
	const status = find("#results [role=status]");
	status.textContent = "Searching…";
	try {
		search ??= loadSearch(root);
		const { hits, total } = (await search)(input.value);
		const share = total > hits.length ? `: ${hits.length} of ${total}` : "";
		status.textContent = total ? `Best matches for “${input.value}”${share}` : `No page contains “${input.value}”.`;
		find("#results ol").replaceChildren(...hits.map(listItem));
		scrollTo(0, 0);
	} catch {
		search = undefined;
		status.textContent = "The search index could not be loaded.";
	}
}

// The entry of the browser's history keeps the search, so that Back returns to its results.
input.addEventListener("input", () => {
	history.replaceState(input.value, "");
	showResults();
});
for (const type of ["pageshow", "popstate"])
	addEventListener(type, () => {
		// The reader can have typed before the page had loaded.
		if (type === "popstate" || history.state !== null) input.value = history.state ?? "";
		showResults();
	});
// A link to a heading of the same page loads nothing, so the article must be visible again first.
addEventListener("click", ({ target }) => {
	if (!(target as Element).closest("a[href*='#']") || !input.value) return;
	input.value = "";
	showResults();
});
for (const wide of document.querySelectorAll<HTMLElement>("pre, table")) wide.tabIndex = 0; // The keyboard can scroll it.
startTheme();
