// Draws the console's icons, which are strokes on a grid of 24 units.
const CIRCLE = "M12 3a9 9 0 100 18 9 9 0 000-18z";
const PATHS = {
	overview: "M4 4h6v8H4zM14 4h6v4h-6zM14 12h6v8h-6zM4 16h6v4H4z",
	activity: "M3 12h4l3-7 4 14 3-7h4",
	policy: "M12 3l8 3v6c0 4-3 7.5-8 9-5-1.5-8-5-8-9V6zM9 12l2 2 4-4",
	search: "M11 4a7 7 0 100 14 7 7 0 000-14zM16 16l5 5",
	block: `${CIRCLE}M6 6l12 12`,
	feed: "M5 11a8 8 0 018 8M5 4a15 15 0 0115 15M5.5 18.5v.1",
	threat: "M12 3l8 3v6c0 4-3 7.5-8 9-5-1.5-8-5-8-9V6zM12 8v4.5M12 16v.1",
	key: "M8 11a4.5 4.5 0 100 9 4.5 4.5 0 000-9zM11.5 12.5L20 4M17 7l3 3",
	lock: "M5 11h14v9H5zM8 11V8a4 4 0 018 0v3",
	settings: "M4 7h9M17 7h3M4 17h3M11 17h9M15 5a2 2 0 100 4 2 2 0 000-4zM9 15a2 2 0 100 4 2 2 0 000-4z",
	cluster: "M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4",
	good: `${CIRCLE}M8 12.5l3 3 5-6`,
	bad: `${CIRCLE}M9 9l6 6M15 9l-6 6`,
	warn: "M12 4l9 16H3zM12 10v4M12 17v.1",
	info: `${CIRCLE}M12 11v5M12 8v.1`,
	theme: "M20 14A8 8 0 1110 4a7 7 0 0010 10z",
	logout: "M10 4H5v16h5M10 12h10M16 8l4 4-4 4",
	menu: "M4 7h16M4 12h16M4 17h16",
	close: "M6 6l12 12M18 6L6 18",
	edit: "M4 20l1-4L16 5l3 3L8 19zM14 7l3 3",
	up: "M12 19V5M6 11l6-6 6 6",
	down: "M12 5v14M6 13l6 6 6-6",
	trash: "M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13",
	client: "M4 5h16v11H4zM9 20h6M12 16v4",
	clock: `${CIRCLE}M12 7v5l3 2`,
	terminal: "M3 5h18v14H3zM7 10l3 2-3 2M13 15h4",
	plus: "M12 5v14M5 12h14",
	pause: "M9 5v14M15 5v14",
	play: "M7 5l12 7-12 7z",
};
export type IconName = keyof typeof PATHS;

export const Icon = ({ name }: { name: IconName }) => (
	<svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
		<path d={PATHS[name]} />
	</svg>
);

export const Logo = () => (
	<img class="logo" alt="" src={document.querySelector<HTMLLinkElement>("link[rel=icon]")?.href} />
);
