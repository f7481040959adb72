// Lists the entries of sets, threat feeds and Kubernetes sources by which a group or a rule matched.
import type { SetMatch } from "../../lib/api_types";
import { capitalised } from "../../lib/format";
import { Time } from "../../ui/layout";

export const SetMatches = ({ matches }: { matches: SetMatch[] }) => (
	<>
		{matches.map(({ set, side, entry, origin, expires }, index) => (
			<p key={index}>
				{capitalised(side)} <strong>{entry}</strong>
				{set && ` in set ${set}`}{" "}
				<span class="muted">
					from {origin}
					{expires && (
						<>
							, expires <Time at={expires} />
						</>
					)}
				</span>
			</p>
		))}
	</>
);
