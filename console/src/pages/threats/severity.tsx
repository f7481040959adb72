// Names, orders and shows the severities of threats.
import { Badge, type Tone } from "../../ui/layout";

export const SEVERITIES = { low: "Low", medium: "Medium", high: "High", critical: "Critical" };
const TONES: Record<string, Tone> = { medium: "info", high: "warn", critical: "bad" };

export const rankOf = (name: string) => Object.keys(SEVERITIES).indexOf(name);
export const Severity = ({ name }: { name: string }) => <Badge tone={TONES[name]}>{name}</Badge>;
