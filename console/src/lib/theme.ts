// Chooses the light or dark theme. The choice of the operating system applies until the user makes one.
import { Store } from "./store";

const STORAGE_KEY = "neuwerk-theme";
const systemIsDark = matchMedia("(prefers-color-scheme: dark)");
export const isDark = new Store(false);

function applyTheme() {
	const theme = localStorage.getItem(STORAGE_KEY) ?? (systemIsDark.matches ? "dark" : "light");
	document.documentElement.style.colorScheme = theme;
	isDark.set(theme === "dark");
}

export function toggleTheme() {
	if (isDark.value === systemIsDark.matches) localStorage.setItem(STORAGE_KEY, isDark.value ? "light" : "dark");
	else localStorage.removeItem(STORAGE_KEY);
	applyTheme();
}

export function startTheme() {
	systemIsDark.addEventListener("change", applyTheme);
	applyTheme();
}
