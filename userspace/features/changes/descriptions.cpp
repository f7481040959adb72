// Maps requests to sentences. A request that is not listed is shown with the summary of its route.
#include "features/changes/descriptions.h"

#include <algorithm>
#include <array>
#include <optional>

namespace neuwerk::daemon {

namespace {

// `{name}` in a path takes one segment. In a sentence, it is that segment or a field of the request's object.
struct Wording {
	std::string_view method, path, sentence;
	std::string_view topic = {}; // of an event
};

// clang-format off
constexpr auto wordings = std::to_array<Wording>({
	{"PUT", "policy", "Applied a policy"},
	{"PUT", "policies/by-name/{name}", "Applied the policy {name}"},
	{"POST", "policy/rollback", "Rolled the policy back"},
	{"POST", "policy/confirm", "Confirmed the policy"},
	{"PUT", "policy/groups/{group}/rules/{rule}", "Saved the rule {rule} of the group {group}"},
	{"DELETE", "policy/groups/{group}/rules/{rule}", "Deleted the rule {rule} of the group {group}"},
	{"POST", "config", "Pushed a policy to the data planes"},
	{"POST", "config/rollback", "Rolled the policy of the data planes back"},
	{"POST", "events", "Blocked {subject}", "block.ip"},
	{"POST", "events", "Unblocked {subject}", "unblock.ip"},
	{"POST", "events", "Sent the event {topic} for {subject}"},
	{"PUT", "feeds/{name}", "Saved the feed {name}"},
	{"DELETE", "feeds/{name}", "Deleted the feed {name}"},
	{"POST", "feeds/{name}/refresh", "Refreshed the feed {name}"},
	{"POST", "feeds/{name}/approve", "Approved a new version of the feed {name}"},
	{"POST", "feed-previews", "Previewed a list"},
	{"POST", "threats/silences", "Silenced a threat indicator"},
	{"DELETE", "threats/silences/{id}", "Ended the silence of a threat indicator"},
	{"PUT", "clients/{address}/label", "Changed the label of the client {address}"},
	{"POST", "service-accounts", "Created the service account {name}"},
	{"PUT", "service-accounts/{id}", "Changed a service account"},
	{"DELETE", "service-accounts/{id}", "Disabled a service account"},
	{"POST", "service-accounts/{id}/tokens", "Created a token for a service account"},
	{"DELETE", "service-accounts/{id}/tokens/{token}", "Revoked a token of a service account"},
	{"POST", "local/tokens", "Created a token for {sub}"},
	{"POST", "local/login-links", "Created a login link"},
	{"POST", "local/keys/rotate", "Rotated the key that signs tokens"},
	{"POST", "local/root-key/rotate", "Rotated the root key"},
	{"POST", "local/bundle-key/rotate", "Rotated the key that signs bundles"},
	{"POST", "local/api-ca/rotate", "Rotated the CA of the API"},
	{"DELETE", "auth/sessions/{id}", "Ended a session"},
	{"POST", "settings/sso/providers", "Added the SSO provider {name}"},
	{"PUT", "settings/sso/providers/{id}", "Changed an SSO provider"},
	{"DELETE", "settings/sso/providers/{id}", "Removed an SSO provider"},
	{"POST", "settings/sso/providers/{id}/test", "Tested an SSO provider"},
	{"PUT", "settings/performance-mode", "Changed the recording of denials"},
	{"PUT", "settings/threat-intel", "Changed the settings of threat feeds"},
	{"PUT", "settings/log-level", "Changed the log level"},
	{"DELETE", "settings/log-level", "Reset the log level"},
	{"PUT", "settings/log-format", "Changed the log format"},
	{"DELETE", "settings/log-format", "Reset the log format"},
	{"PUT", "settings/tls-intercept-ca", "Uploaded an interception CA"},
	{"DELETE", "settings/tls-intercept-ca", "Deleted the interception CA"},
	{"POST", "settings/tls-intercept-ca/generate", "Generated an interception CA"},
	{"PUT", "settings/tls-intercept-ca/next", "Uploaded the next interception CA"},
	{"POST", "settings/tls-intercept-ca/next/generate", "Generated the next interception CA"},
	{"DELETE", "settings/tls-intercept-ca/next", "Cancelled the rotation of the interception CA"},
	{"POST", "settings/tls-intercept-ca/activate", "Activated the next interception CA"},
	{"POST", "settings/tls-intercept-ca/rollback", "Returned to the previous interception CA"},
	{"DELETE", "settings/tls-intercept-ca/previous", "Deleted the previous interception CA"},
	{"PUT", "secrets/{name}", "Set the secret {name}"},
	{"DELETE", "secrets/{name}", "Deleted the secret {name}"},
	{"POST", "integrations", "Added the Kubernetes integration {name}"},
	{"PUT", "integrations/{name}", "Changed the Kubernetes integration {name}"},
	{"DELETE", "integrations/{name}", "Deleted the Kubernetes integration {name}"},
	{"POST", "cluster/members/{id}/remove", "Removed the cluster member {id}"},
	{"POST", "cluster/backup", "Downloaded a backup"},
	{"POST", "support/sysdump/{scope}", "Downloaded a support archive of the {scope}"},
	{"POST", "captures", "Started a packet capture"},
	{"DELETE", "captures/{id}", "Stopped a packet capture"},
	{"PUT", "node/drain", "Drained the node"},
	{"DELETE", "node/drain", "Ended the drain of the node"},
	{"PUT", "nodes/{name}/drained", "Drained the data plane {name}"},
	{"DELETE", "nodes/{name}/drained", "Ended the drain of the data plane {name}"},
	{"PUT", "nodes/{name}/revoked", "Revoked the data plane {name}"},
	{"DELETE", "nodes/{name}/revoked", "Readmitted the data plane {name}"},
	{"POST", "pair/handover", "Started the maintenance of the node"},
	{"POST", "pair/resume", "Ended the maintenance of the node"}});
// clang-format on

using NamedValues = std::vector<std::pair<std::string, std::string>>;

std::string_view take_until(std::string_view &rest, char separator)
{
	const std::string_view head = rest.substr(0, rest.find(separator));
	rest.remove_prefix(std::min(rest.size(), head.size() + 1));
	return head;
}

std::optional<NamedValues> match_path(std::string_view pattern, std::string_view path)
{
	NamedValues values;
	while (!pattern.empty() && !path.empty()) {
		const std::string_view wanted = take_until(pattern, '/'), segment = take_until(path, '/');
		if (wanted.starts_with('{'))
			values.emplace_back(wanted.substr(1, wanted.size() - 2), segment);
		else if (wanted != segment)
			return std::nullopt;
	}
	return pattern.empty() && path.empty() ? std::optional(values) : std::nullopt;
}

std::string_view value_named(const NamedValues &values, std::string_view name)
{
	const auto found = std::ranges::find(values, name, &NamedValues::value_type::first);
	return found == values.end() ? std::string_view() : found->second;
}

// Returns nothing if a value is missing.
std::string filled_in(std::string_view sentence, const NamedValues &values)
{
	std::string out(take_until(sentence, '{'));
	while (!sentence.empty()) {
		const std::string_view value = value_named(values, take_until(sentence, '}'));
		if (value.empty())
			return {};
		out.append(value).append(take_until(sentence, '{'));
	}
	return out;
}

} // namespace

std::string describe_change(const telemetry::AdminRequest &request)
{
	constexpr std::string_view prefix = "/api/v1/";
	if (request.is_success && request.is_login)
		return "Logged in";
	if (!request.is_success || !request.path.starts_with(prefix))
		return {};
	for (const Wording &wording : wordings) {
		if (wording.method != request.method ||
		    (!wording.topic.empty() && wording.topic != value_named(request.object, "topic")))
			continue;
		if (auto values = match_path(wording.path, request.path.substr(prefix.size()))) {
			values->insert(values->end(), request.object.begin(), request.object.end());
			return filled_in(wording.sentence, *values);
		}
	}
	return {};
}

} // namespace neuwerk::daemon
