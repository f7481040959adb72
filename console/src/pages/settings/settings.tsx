// Shows the settings that the API can change, and the state of this node.
import { write } from "../../lib/api";
import type { NodeStatus, PerformanceMode } from "../../lib/api_types";
import { identifierAsWords } from "../../lib/format";
import { useGet } from "../../lib/resource";
import { isAdmin } from "../../lib/session";
import { FormButton } from "../../ui/dialog";
import { ActionButton, Select, type Values } from "../../ui/form";
import { Badge, Card, Page, Properties, Time } from "../../ui/layout";
import { Loaded } from "../../ui/states";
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

function LogSetting({ name, options }: { name: string; options: Values }) {
	const path = `settings/log-${name}`;
	const save = ({ value, ttl }: Values) =>
		value ? write("PUT", path, { [name]: value, ttl_secs: Number(ttl) || null }) : write("DELETE", path);
	return (
		<Card title={`Log ${name}`} note="A change applies to every member.">
			<Loaded resource={useGet<Record<string, string | null>>(path, REFRESH_MS)}>
				{({ [name]: value, expires_at }) => (
					<div class="row spread">
						<span>
							{options[value ?? ""] ?? FROM_FILE}
							{expires_at && (
								<>
									, ends <Time at={expires_at} />
								</>
							)}
						</span>
						{isAdmin() && (
							<FormButton title={`Change ${name}`} submit="Save" onSubmit={save}>
								<Select label={`Log ${name}`} name="value" options={{ "": FROM_FILE, ...options }} initial={value} />
								<Select label="Duration" name="ttl" options={DURATIONS_S} />
							</FormButton>
						)}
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
		entries={Object.fromEntries(
			checks.map(({ name, ok, detail }) => [
				identifierAsWords(name),
				<>
					<Badge tone={ok ? "good" : "bad"}>{ok ? "ok" : "fails"}</Badge> {detail}
				</>,
			]),
		)}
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
