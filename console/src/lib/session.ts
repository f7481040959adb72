// Tracks who is logged in, and what that user may do on this node.
import type { AuthUser } from "./api_types";
import { Store } from "./store";

/** The value is undefined until the appliance has answered, and null without a session. */
export const user = new Store<AuthUser | null | undefined>(undefined);
/** Why the appliance has refused the last session, in its words. */
export const sessionEnd = new Store("");
export const nodeRole = new Store<"standalone" | "member" | "data-plane" | undefined>(undefined);

export const ROLE_NAMES = { monitor: "Monitor (no client data)", readonly: "Read-only", admin: "Administrator" };

const hasRole = (role: string) => user.value?.roles.includes(role) ?? false;
export const isAdmin = () => hasRole("admin");
export const mayViewClients = () => isAdmin() || hasRole("readonly");
export const ownRole = () => (isAdmin() ? "admin" : mayViewClients() ? "readonly" : "monitor");
export const mayViewCluster = () => isAdmin() || hasRole("cluster.view");
export const mayWritePolicy = () => isAdmin() && nodeRole.value !== "data-plane";
