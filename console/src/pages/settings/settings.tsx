// Shows the settings that the API can change, and the state of this node.
import { nowMs, write } from "../../lib/api";
import type { NodeStatus, PerformanceMode } from "../../lib/api_types";
import { identifierAsWords } from "../../lib/format";
import { useGet } from "../../lib/resource";
import { isAdmin } from "../../lib/session";
import { type Tagged, withTags, writeIfUnchanged } from "../../lib/stale_writes";
import { ObjectButton } from "../../ui/dialog";
import { ActionButton, Select, type Values } from "../../ui/form";
import { Badge, Card, Page, Properties, Time } from "../../ui/layout";
import { Loaded } from "../../ui/states";
import { CheckState } from "../overview/readiness";
import { SsoProviders } from "./sso_providers";

const REFRESH_MS = 15_000;
const FROM_FILE = "As in config.yaml";
const DURATIONS_S = { 900: "15 minutes", 3600: "1 hour", "": "Until it is changed" };

function Recording() {
	const path = "settings/performance-mode";
	return (
		<Card title="Record denials" note="Denials and suggestions need this setting.">
			<Loaded resource={useGet<PerformanceMode>(path, REFRESH_MS)}>
				{({ enabled }) => (
					<div class="row spread">
						<Badge tone={enabled ? "good" : "warn"}>{enabled ? "On" : "Off"}</Badge>
						{isAdmin() && (
							<ActionButton action={() => write("PUT", path, { enabled: !enabled })}>
								Turn {enabled ? "off" : "on"}
							</ActionButton>
						)}
					</div>
				)}
			</Loaded>
		</Card>
	);
}

type LogChoice = Tagged & Record<string, string | null>;

/** A choice that is set keeps its end, unless the user selects another duration. */
function logForm(name: string, options: Values, seen: LogChoice) {
	const path = `settings/log-${name}`;
	const { [name]: value, expires_at } = seen;
	const leftS = () => Math.max(1, Math.round((Date.parse(expires_at ?? "") - nowMs()) / 1000));
	const durations = expires_at ? { ...DURATIONS_S, keep: "Keep the current end" } : DURATIONS_S;
	return {
		title: `Change ${name}`,
		submit: "Save",
		onSubmit: ({ value, ttl }: Values) =>
			value
				? writeIfUnchanged(seen, "PUT", path, {
						[name]: value,
						ttl_secs: ttl === "keep" ? leftS() : Number(ttl) || null,
					})
				: writeIfUnchanged(seen, "DELETE", path),
		children: (
			<>
				<Select label={`Log ${name}`} name="value" options={{ "": FROM_FILE, ...options }} initial={value} />
				<Select label="Duration" name="ttl" options={durations} initial={value && (expires_at ? "keep" : "")} />
			</>
		),
	};
}

function LogSetting({ name, options }: { name: string; options: Values }) {
	return (
		<Card title={`Log ${name}`} note="A change applies to every member.">
			<Loaded resource={useGet<LogChoice>(withTags(`settings/log-${name}`), REFRESH_MS)}>
				{(choice) => (
					<div class="row spread">
						<span>
							{options[choice[name] ?? ""] ?? FROM_FILE}
							{choice.expires_at && (
								<>
									, ends <Time at={choice.expires_at} />
								</>
							)}
						</span>
						{isAdmin() && <ObjectButton object={choice} form={(seen) => logForm(name, options, seen)} />}
					</div>
				)}
			</Loaded>
		</Card>
	);
}

const nodeProperties = ({ version, ports, mode, snat }: NodeStatus) => (
	<Properties
		entries={{
			Version: version,
			"Data ports": ports.map((port) => `${port.interface} (${port.side})`).join(", "),
			"XDP mode": mode,
			"Source NAT": snat,
			API: (
				<a href="/api/v1/openapi.json" target="_blank" rel="noopener">
					OpenAPI document
				</a>
			),
			Console: (
				<a href="/licences.txt" target="_blank" rel="noopener">
					Third-party licences
				</a>
			),
		}}
	/>
);

const checkList = ({ checks }: NodeStatus) => (
	<Properties
		entries={Object.fromEntries(checks.map((check) => [identifierAsWords(check.name), <CheckState {...check} />]))}
	/>
);

export function Settings() {
	const status = useGet<NodeStatus>("status", REFRESH_MS);
	return (
		<Page title="Settings" note="Interfaces, NAT and DNS are configured in config.yaml on each node.">
			<SsoProviders />
			<div class="grid">
				<Recording />
				<LogSetting name="level" options={{ debug: "Debug", info: "Info", warning: "Warning", error: "Error" }} />
				<LogSetting name="format" options={{ plain: "Plain text", json: "JSON" }} />
			</div>
			<Card title="This node">
				<Loaded resource={status}>{nodeProperties}</Loaded>
			</Card>
			<Card title="Readiness checks">
				<Loaded resource={status}>{checkList}</Loaded>
			</Card>
		</Page>
	);
}
