// Runs a packet capture on this node, and saves it as a pcapng file.
import { post, request, withQuery } from "../../lib/api";
import type { CaptureSummary, StartedCapture } from "../../lib/api_types";
import { download } from "../../lib/download";
import { capitalised, plural, withUnit } from "../../lib/format";
import { Store, useStore } from "../../lib/store";
import { ActionButton, Field, Form, Select, type Values } from "../../ui/form";
import { Card } from "../../ui/layout";
import { toast } from "../../ui/states";

/** The browser holds the file in memory. */
const FILE_BYTES_MAX = 64 << 20;

const CAUSES: Record<string, string> = {
	size: `the file has reached ${FILE_BYTES_MAX >> 20} MiB`,
	shutdown: "neuwerkd has shut down",
	client_timeout: "this browser did not read it for too long",
	ports_changed: "a data port has appeared or changed its mode",
	stalled: "neuwerkd was stalled",
};

/** A capture goes on while the user is on other pages. */
const running = new Store<{ id: string; bytes: number } | null>(null);

/** Appends the file to `parts`. */
async function read(id: string, parts: Blob[]) {
	for (let bytes = 0; ; bytes += parts.at(-1)?.size ?? 0) {
		running.set({ id, bytes });
		const response = await request(`captures/${id}?offset=${bytes}`);
		if (response.headers.get("content-type")?.includes("json")) return (await response.json()) as CaptureSummary;
		parts.push(await response.blob());
	}
}

function report({ packets, lost, reason }: CaptureSummary) {
	const isEarly = !["stopped", "duration"].includes(reason);
	const cause = isEarly ? `The capture ended early, because ${CAUSES[reason] ?? reason}. ` : "";
	const losses = lost ? ` ${lost} more were lost.` : "";
	toast(`${cause}The file has ${plural(packets, "packet")}.${losses}`, isEarly || lost ? "warn" : "good");
}

async function save(id: string) {
	const parts: Blob[] = [];
	const askBeforeUnload = (event: Event) => event.preventDefault(); // A reload would lose the file.
	addEventListener("beforeunload", askBeforeUnload);
	await read(id, parts).then(report, ({ message }: Error) =>
		toast(
			`The capture ended early, and ${parts.length ? "its file is incomplete" : "has no file"}. ${capitalised(message)}`,
			"warn",
		),
	);
	removeEventListener("beforeunload", askBeforeUnload);
	running.set(null);
	if (parts.length) download("neuwerk.pcapng", parts);
}

async function start(values: Values) {
	if (running.value) throw new Error("A capture is already running.");
	const { id } = await post<StartedCapture>(withQuery("captures", { ...values, size: FILE_BYTES_MAX }), undefined);
	await save(id);
}

export function Capture({ interfaces }: { interfaces: string[] }) {
	const progress = useStore(running);
	const actions = progress && (
		<>
			<span class="muted">{withUnit(progress.bytes, "B")} so far</span>
			<ActionButton action={() => request(`captures/${progress.id}`, { method: "DELETE" })}>Stop and save</ActionButton>
		</>
	);
	return (
		<Card title="Packet capture" note="Wireshark shows the verdict of each packet.">
			<Form submit="Start the capture" onSubmit={start} actions={actions}>
				<div class="grid pair">
					<Field label="Filter, as for tcpdump" name="filter" placeholder="host 10.0.0.7 and port 443" />
					<Select
						label="Interface"
						name="interface"
						options={{ "": "All", ...Object.fromEntries(interfaces.map((name) => [name, name])) }}
					/>
					<Select
						label="Packets"
						name="verdict"
						options={{ "": "All", forwarded: "Forwarded", dropped: "Denied or dropped" }}
					/>
					<Select
						label="Duration"
						name="duration"
						options={{ 10: "10 seconds", 60: "1 minute", 300: "5 minutes" }}
						initial="60"
					/>
				</div>
			</Form>
		</Card>
	);
}
