// Maps requests to sentences. A request that is not listed is shown with the summary of its route.
#include "features/changes/descriptions.h"

#include <algorithm>
#include <array>
#include <optional>

namespace neuwerk::daemon {

namespace {

// `{name}` in a path takes one segment. The first wording that has all values of its sentence applies:
//
//   {name}                     that segment, or a field of the request's object
//   {@name}                    the name of the user, account or token with that id
//   {before/a/b}, {after/a/b}  a member of the changed object
//   {difference}               the fields that the write has changed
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
	{"POST", "events", "Revoked the token {@subject}", "token.revoked"},
	{"POST", "events", "Ended all sessions and tokens of {@subject}", "user.disabled"},
	{"POST", "events", "Sent the event {topic} for {subject}"},
	{"PUT", "feeds/{name}", "Replaced the feed {name}: {difference}"},
	{"PUT", "feeds/{name}", "Added the feed {name}"},
	{"PATCH", "feeds/{name}", "Changed the feed {name}: {difference}"},
	{"PATCH", "feeds/{name}", "Changed the feed {name}"},
	{"DELETE", "feeds/{name}", "Deleted the feed {name}"},
	{"POST", "feeds/{name}/refresh", "Refreshed the feed {name}"},
	{"POST", "feeds/{name}/approve", "Approved a new version of the feed {name}"},
	{"POST", "feed-previews", "Previewed a list"},
	{"POST", "threats/silences", "Silenced the threat indicator {after/value}"},
	{"DELETE", "threats/silences/{id}", "Ended the silence of the threat indicator {before/value}"},
	{"PUT", "clients/{address}/label", "Changed the label of the client {address}"},
	{"POST", "service-accounts", "Created the service account {after/name} with the role {after/role}"},
	{"PUT", "service-accounts/{id}", "Changed the service account {@id}: {difference}"},
	{"PUT", "service-accounts", "Saved the service account {after/name} with the role {after/role}"},
	{"DELETE", "service-accounts/{id}", "Disabled the service account {@id}"},
	{"POST", "service-accounts/{id}/tokens", "Created the token {@after/token_meta/id} with the role {after/token_meta/role}"},
	{"DELETE", "service-accounts/{id}/tokens/{token}", "Revoked the token {@token}"},
	{"POST", "local/tokens", "Created a token for {sub}"},
	{"POST", "local/login-links", "Created a login link"},
	{"POST", "local/keys/rotate", "Rotated the key that signs tokens"},
	{"POST", "local/root-key/rotate", "Rotated the root key"},
	{"POST", "local/bundle-key/rotate", "Rotated the key that signs bundles"},
	{"POST", "local/api-ca/rotate", "Rotated the CA of the API"},
	{"DELETE", "auth/sessions/{id}", "Ended a session of {before/name}"},
	{"POST", "settings/sso/providers", "Added the SSO provider {name}"},
	{"PUT", "settings/sso/providers/{id}", "Changed the SSO provider {after/name}: {difference}"},
	{"DELETE", "settings/sso/providers/{id}", "Removed the SSO provider {before/name}"},
	{"POST", "settings/sso/providers/{id}/test", "Tested the SSO provider {before/name}"},
	{"PUT", "settings/performance-mode", "Turned the recording of denials {after/enabled}"},
	{"PUT", "settings/threat-intel", "Changed the settings of threat feeds: {difference}"},
	{"PUT", "settings/log-level", "Set the log level to {after/level} until {after/expires_at}"},
	{"PUT", "settings/log-level", "Set the log level to {after/level}"},
	{"DELETE", "settings/log-level", "Reset the log level"},
	{"PUT", "settings/log-format", "Set the log format to {after/format} until {after/expires_at}"},
	{"PUT", "settings/log-format", "Set the log format to {after/format}"},
	{"DELETE", "settings/log-format", "Reset the log format"},
	{"PUT", "settings/tls-intercept-ca", "Uploaded the interception CA {after/subject}"},
	{"DELETE", "settings/tls-intercept-ca", "Deleted the interception CA {before/subject}"},
	{"POST", "settings/tls-intercept-ca/generate", "Generated the interception CA {after/subject}"},
	{"PUT", "settings/tls-intercept-ca/next", "Uploaded the next interception CA {after/next/subject}"},
	{"POST", "settings/tls-intercept-ca/next/generate", "Generated the next interception CA {after/next/subject}"},
	{"DELETE", "settings/tls-intercept-ca/next", "Cancelled the rotation to the interception CA {before/next/subject}"},
	{"POST", "settings/tls-intercept-ca/activate", "Activated the next interception CA {after/subject}"},
	{"POST", "settings/tls-intercept-ca/rollback", "Returned to the previous interception CA {after/subject}"},
	{"DELETE", "settings/tls-intercept-ca/previous", "Deleted the previous interception CA {before/previous/subject}"},
	{"PUT", "secrets/{name}", "Set the secret {name}"},
	{"DELETE", "secrets/{name}", "Deleted the secret {name}"},
	{"POST", "integrations", "Added the Kubernetes integration {name}"},
	{"PUT", "integrations/{name}", "Changed the Kubernetes integration {name}: {difference}"},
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

struct Placeholders {
	const NamedValues &values;
	const ChangedObject &object;
	const NameOf &name_of;

	// Returns nothing if the value is missing.
	[[nodiscard]] std::string value_of(std::string_view name) const
	{
		if (name.starts_with('@')) {
			const std::string id = value_of(name.substr(1));
			return id.empty() ? id : name_of(id);
		}
		if (name == "difference")
			return describe_difference(object);
		if (!name.contains('/'))
			return std::string(value_named(values, name));
		boost::system::error_code error;
		const boost::json::value *member =
			(name.starts_with("before/") ? object.before : object.after)
				.find_pointer(name.substr(name.find('/')), error);
		return member && !member->is_null() ? shown_value(*member) : "";
	}
};

// Returns nothing if a value is missing.
std::string filled_in(std::string_view sentence, const Placeholders &placeholders)
{
	std::string out(take_until(sentence, '{'));
	while (!sentence.empty()) {
		const std::string value = placeholders.value_of(take_until(sentence, '}'));
		if (value.empty())
			return {};
		out.append(value).append(take_until(sentence, '{'));
	}
	return out;
}

} // namespace

std::string describe_change(const telemetry::AdminRequest &request, const ChangedObject &object,
			    const NameOf &name_of)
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
			if (std::string sentence = filled_in(wording.sentence, {*values, object, name_of});
			    !sentence.empty())
				return sentence;
		}
	}
	return {};
}

} // namespace neuwerk::daemon
