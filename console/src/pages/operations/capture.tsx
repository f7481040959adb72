// Runs a packet capture on this node, and saves it as a pcapng file.
import { useState } from "preact/hooks";
import { post, request, withQuery } from "../../lib/api";
import type { CaptureSummary, StartedCapture } from "../../lib/api_types";
import { download } from "../../lib/download";
import { plural, withUnit } from "../../lib/format";
import { ActionButton, Field, Form, Select, type Values } from "../../ui/form";
import { Card } from "../../ui/layout";
import { toast } from "../../ui/states";

/** The browser holds the file in memory. */
const FILE_BYTES_MAX = 64 << 20;

async function capture(values: Values, onProgress: (running: { id: string; bytes: number }) => void) {
	const { id } = await post<StartedCapture>(withQuery("captures", { ...values, size: FILE_BYTES_MAX }), undefined);
	const parts: Blob[] = [];
	try {
		for (let bytes = 0; ; bytes += parts.at(-1)?.size ?? 0) {
			onProgress({ id, bytes });
			const response = await request(`captures/${id}?offset=${bytes}`);
			if (response.headers.get("content-type")?.includes("json")) return (await response.json()) as CaptureSummary;
			parts.push(await response.blob());
		}
	} finally {
		if (parts.length) download("neuwerk.pcapng", parts);
	}
}

export function Capture({ interfaces }: { interfaces: string[] }) {
	const [running, setRunning] = useState<{ id: string; bytes: number }>();
	const stop = () => running && request(`captures/${running.id}`, { method: "DELETE" });
	const start = async (values: Values) => {
		const { packets, lost } = await capture(values, setRunning).finally(() => setRunning(undefined));
		toast(
			`The file has ${plural(packets, "packet")}.${lost ? ` ${lost} more were lost.` : ""}`,
			lost ? "warn" : "good",
		);
	};
	return (
		<Card title="Packet capture" note="Wireshark shows the verdict of each packet.">
			<Form
				submit="Start the capture"
				onSubmit={start}
				actions={
					running && (
						<>
							<span class="muted">{withUnit(running.bytes, "B")} so far</span>
							<ActionButton action={stop}>Stop and save</ActionButton>
						</>
					)
				}
			>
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
