// Lists the entries of sets, threat feeds and Kubernetes sources by which a group or a rule matched.
import { capitalised } from "../../lib/format";
import { Time } from "../../ui/layout";

export interface SetMatch {
	/** A threat feed or a Kubernetes source belongs to no set. */
	set: string;
	side: "source" | "destination";
	entry: string;
	origin: string;
	expires: string | null;
}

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
