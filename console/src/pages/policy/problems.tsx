// Shows the errors and warnings of a policy, each with the fixes that the appliance offers.
import type { Mapping } from "../../document/values";
import type { PolicyDiagnostic, PolicyFix } from "../../lib/api_types";
import { useLoad } from "../../lib/resource";
import { ActionButton } from "../../ui/form";
import { Notice } from "../../ui/states";
import { asBase, loadDocumentModule } from "./draft";
import { withItemName } from "./messages";
import { withEdits } from "./table/fix_edits";

const PATH_IN_TEXT = /^\S+: /;

interface Props {
	problems: PolicyDiagnostic[];
	/** The text that has the problems. */
	text: string;
	onFixed(text: string): void;
}

export function Problems({ problems, text, onFixed }: Props) {
	const { data: policy } = useLoad(
		problems.length && asBase(text) ? text : null,
		async () => (await loadDocumentModule()).parse(text).value,
	);
	const apply = async ({ edits }: PolicyFix) => {
		const { parse, patch } = await loadDocumentModule();
		onFixed(patch(text, withEdits(parse(text).value as Mapping, edits)));
	};
	return (
		<>
			{problems.map(({ severity, message, fixes }) => (
				<Notice key={message} tone={severity === "error" ? "bad" : "warn"}>
					{fixes && asBase(text) ? (
						<div class="stack tight fixable">
							{message.replace(PATH_IN_TEXT, "").replace(/^./, (first) => first.toUpperCase())}
							<div class="row">
								{fixes.map((fix) => (
									<ActionButton key={fix.label} action={() => apply(fix)}>
										{fix.label}
									</ActionButton>
								))}
							</div>
						</div>
					) : (
						withItemName(message, policy)
					)}
				</Notice>
			))}
		</>
	);
}
