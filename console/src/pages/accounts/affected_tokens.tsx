// Names the tokens that a revocation ends, before the user confirms it.
import { withQuery } from "../../lib/api";
import type { AffectedTokens } from "../../lib/api_types";
import { plural } from "../../lib/format";
import { type Resource, useGet } from "../../lib/resource";
import { Loaded } from "../../ui/states";
import { UserName } from "../../ui/user_name";

/** Without `tokenId`, the revocation is that of all tokens of `sub`. */
export const useAffectedTokens = (sub: string, tokenId?: string) =>
	useGet<AffectedTokens>(withQuery("auth/affected-tokens", { sub, token_id: tokenId }), 5000);

export const tokenNames = (tokens: { id: string; name: string | null }[]) =>
	`${plural(tokens.length, "token")}${tokens.length ? ": " : ""}${tokens.map(({ id, name }) => name ?? id).join(", ")}`;

export const CreatedTokens = ({ affected }: { affected: Resource<AffectedTokens> }) => (
	<Loaded resource={affected}>
		{({ created }) => (
			<ul class="muted small">
				{created.map(({ id, name, service_account_id }) => (
					<li key={id}>
						{name ?? id} of <UserName subject={service_account_id} />
					</li>
				))}
				{!created.length && <li>None is known.</li>}
			</ul>
		)}
	</Loaded>
);
