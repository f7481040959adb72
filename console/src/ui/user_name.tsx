// Shows the subject of a token as a readable name. The subject of a service account is only its id.
import { get } from "../lib/api";
import { useLoad } from "../lib/resource";

const ACCOUNT_ID = /^[\da-f]{8}-[\da-f-]{27}$/;

/** The rows of a table share one request. */
let pending: Promise<{ id: string; name: string }[]> | undefined;

function loadAccounts() {
	pending ??= get<{ id: string; name: string }[]>("service-accounts").finally(() => {
		pending = undefined;
	});
	return pending;
}

export function UserName({ subject }: { subject: string }) {
	const accounts = useLoad(ACCOUNT_ID.test(subject) ? subject : null, loadAccounts).data;
	return (
		<span title={subject}>
			{accounts?.find(({ id }) => id === subject)?.name ?? subject.replace(/^sso:[\w-]+:/, "sso:")}
		</span>
	);
}
