// Keeps the current page and its filters in the URL, and follows links without loading the page again.
import { type Query, withQuery } from "./api";
import { Store, useStore } from "./store";

const url = new Store(new URL(location.href));
export const useUrl = () => useStore(url);
export const useParameter = (name: string) => useUrl().searchParams.get(name) ?? "";

export function navigate(target: string, method: "pushState" | "replaceState" = "pushState") {
	history[method](null, "", target);
	url.set(new URL(location.href));
}

export function setParameters(changes: Query, method?: "replaceState") {
	navigate(withQuery(location.pathname, { ...Object.fromEntries(url.value.searchParams), ...changes }), method);
}

export function startRouter() {
	addEventListener("popstate", () => url.set(new URL(location.href)));
	addEventListener("click", (event) => {
		const link = (event.target as Element).closest("a");
		const isModified = event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;
		if (!link || isModified || link.target || link.download || link.hash || link.origin !== location.origin) return;
		event.preventDefault();
		navigate(link.href);
	});
}
