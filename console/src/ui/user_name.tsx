// Shows the subject of a token as a readable name. The subject of a service account is only its id.
import { get } from "../lib/api";
import type { ServiceAccounts } from "../lib/api_types";
import { useLoad } from "../lib/resource";

const HAS_NAME = /^(sso:|[\da-f]{8}-[\da-f-]{27}$)/;

async function loadNames() {
	const [accounts, users] = await Promise.all([
		get<ServiceAccounts>("service-accounts"),
		get<Record<string, string>>("auth/user-names"),
	]);
	return new Map([...accounts.map(({ id, name }) => [id, name] as const), ...Object.entries(users)]);
}

/** The rows of a table share one request. */
let pending: Promise<Map<string, string>> | undefined;

function sharedNames() {
	pending ??= loadNames().finally(() => {
		pending = undefined;
	});
	return pending;
}

export function UserName({ subject }: { subject: string }) {
	const names = useLoad(HAS_NAME.test(subject) ? subject : null, sharedNames).data;
	return <span title={subject}>{names?.get(subject) ?? subject.replace(/^sso:[\w-]+:/, "sso:")}</span>;
}
