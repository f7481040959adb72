// Handles POST /api/v1/config: it strips, validates and stores the policy. Data planes then receive it.
#include "controller/modes/distribution/config_push.h"

#include "api/policy_exchange.h"
#include "api/remembered_answers.h"
#include "base/spelling.h"
#include "base/timestamps.h"
#include "controller/modes/distribution/fleet_json.h"
#include "policy/transfer.h"

#include <boost/json.hpp>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

// These keys are local to each node. "routes" must not be dropped silently, because the sender meant it as
// the policy.
constexpr std::string_view unpushed_keys[] = {"cluster", "clusters", "admin", "listeners", "routes"};
constexpr std::uint32_t day_s = 86'400, week_s = 7 * day_s;
constexpr std::string_view adoption_warning =
	"this control plane adopts the data planes of an earlier installation, but not its revocations: "
	"repeat `neuwerkctl nodes revoke` for each revoked node";

Response push_failure(Services &services, int status, const std::string &what)
{
	Response response = error_response(status, what);
	json::object body = json::parse(response.body).as_object();
	const json::value error = body["error"];
	body.insert({{"Success", false}, {"Timestamp", format_time(services.now_ms())}, {"Error", error}});
	response.body = json::serialize(body);
	return response;
}

// A key may be repeated, and each value is a comma-separated list.
std::vector<std::string> listed_in(const Call &call, std::string_view key)
{
	std::vector<std::string> items;
	for (const std::string &value : call.query_values(key)) {
		std::size_t begin = 0;
		for (std::size_t end = 0; end != std::string::npos; begin = end + 1) {
			end = value.find(',', begin);
			items.emplace_back(trimmed(std::string_view(value).substr(begin, end - begin)));
		}
	}
	return items;
}

// A misspelt "canary" would send the policy to all data planes instead of one.
Result<> check_parameters(std::string_view query)
{
	while (!query.empty()) {
		const std::string_view pair = query.substr(0, query.find('&')),
				       key = pair.substr(0, pair.find('='));
		query.remove_prefix(std::min(pair.size() + 1, query.size()));
		if (!key.empty() && std::ranges::find(push_parameters, key) == push_parameters.end())
			return fail(ErrorKind::invalid_argument, text("unknown parameter '", key, '\''));
	}
	return {};
}

Result<> read_push_options(daemon::ControlPlane &control_plane, const Call &call, PolicyWrite &write)
{
	Result<> read = check_parameters(call.request.query);
	const auto number = [&](std::string_view key, const std::string &written, std::uint32_t max) {
		const auto value = parse_number(written, max);
		if (!value)
			read = fail(ErrorKind::invalid_argument,
				    text(key, ": '", written, "' is not a number up to ", max));
		return static_cast<std::uint32_t>(value.value_or(0));
	};
	const auto optional = [&](std::string_view key, std::uint32_t max) {
		const auto written = call.query_value(key);
		return written ? std::optional(number(key, *written, max)) : std::nullopt;
	};
	write.confirm_s = optional("confirm", day_s);
	daemon::RolloutRequest rollout{.canaries = listed_in(call, "canary"),
				       .soak_s = optional("soak", week_s),
				       .timeout_s = optional("timeout", week_s),
				       .max_failures = optional("max_failures", INT32_MAX),
				       .max_denied_percent = optional("max_denied", INT32_MAX)};
	for (const std::string &percent : listed_in(call, "waves"))
		rollout.waves.push_back(number("waves", percent, 100));
	const bool is_staged = !rollout.canaries.empty() || !rollout.waves.empty() || rollout.soak_s ||
			       rollout.timeout_s || rollout.max_failures || rollout.max_denied_percent;
	return read && is_staged ? control_plane.stage(rollout, write) : read;
}

json::array changes_of(Services &services, const PolicyWritten &written)
{
	const auto model_of = [](const PolicyRecord &record) {
		return policy::parse(record.document, policy::Syntax::json);
	};
	json::array lines;
	const auto to = model_of(written.record);
	if (written.unchanged || !to)
		return lines;
	model::Policy none{};
	none.default_policy = model::Action::deny;
	const policy::Difference difference = policy::compare(
		services.policies.policy_at(written.record.revision - 1).and_then(model_of).value_or(none),
		*to);
	if (difference.default_changed)
		lines.emplace_back("default_policy changed");
	for (const auto &[kind, changes] :
	     {std::pair("group:", &difference.groups), {"rule:", &difference.rules}})
		for (const auto &[verb, names] : {std::pair(" added", &changes->added),
						  {" removed", &changes->removed},
						  {" changed", &changes->changed},
						  {" moved", &changes->moved}})
			for (const std::string &name : *names)
				lines.emplace_back(text(kind, name, verb));
	if (const std::size_t count = lines.size(); count > change_limit_count) {
		lines.resize(change_limit_count);
		lines.emplace_back(text("and ", count - change_limit_count, " more"));
	}
	return lines;
}

// RFC 7240 requires a server to ignore a preference that it does not understand.
std::chrono::seconds preferred_wait(const Request &request)
{
	constexpr std::string_view key = "wait=";
	for (const auto &[name, value] : request.headers) {
		const std::size_t begin =
			equal_names(name, "prefer") ? lower(value).find(key) : std::string::npos;
		if (begin == std::string::npos)
			continue;
		const std::string rest = value.substr(begin + key.size());
		if (const auto wait_s = parse_number(rest.substr(0, rest.find_first_of(",; ")), UINT32_MAX))
			return std::chrono::seconds(std::min<std::uint64_t>(*wait_s, delivery_wait_max_s));
	}
	return std::chrono::seconds(delivery_wait_s);
}

// Adds the state of the fleet to `body`. Fails unless each data plane has the revision, or waits for a wave
// that this write has asked for.
Result<> add_delivery(json::object &body, const daemon::FleetStatus &status, const PolicyWritten &written,
		      std::int64_t now_ms)
{
	const PolicyRecord &current = status.published.record;
	if (current.revision != written.record.revision)
		return fail(ErrorKind::conflict,
			    text("revision ", current.revision, " has replaced it: ", current.message));
	const json::object progress = progress_object(status, now_ms);
	body["Nodes"] = progress.at("nodes");
	body["Missing"] = progress.at("missing");
	body["Warnings"] = progress.at("warnings");
	const auto count = [&](std::string_view key) {
		return progress.at("nodes").at(key).to_number<std::uint64_t>();
	};
	if (count("applied") + (written.unchanged ? 0 : count("held")) != count("total"))
		return fail(ErrorKind::conflict,
			    text("only ", count("applied"), " of ", count("total"), " data planes have it"));
	return status.all.gap.empty()
		       ? Result<>()
		       : fail(ErrorKind::unavailable, "some data planes are unknown: " + status.all.gap);
}

} // namespace

Response change_response(Services &services, const daemon::ControlPlane *control_plane, const Call &call,
			 const Result<PolicyWritten> &written)
{
	if (!written)
		return push_failure(services, codes_of(written.error().kind).http_status,
				    written.error().what);
	const std::uint64_t revision = written->record.revision;
	json::object body{{"Success", true},
			  {"Timestamp", format_time(services.now_ms())},
			  {"Changes", changes_of(services, *written)},
			  {"Version", revision}};
	if (control_plane && !control_plane->public_key().empty()) {
		const auto delivered =
			control_plane->await_delivery(preferred_wait(call.request))
				.and_then([&](const daemon::FleetStatus &status) {
					return add_delivery(body, status, *written, services.now_ms());
				});
		body["Success"] = delivered.has_value();
		if (!delivered)
			body["Error"] =
				text("revision ", revision, " is committed, but ", delivered.error().what);
	}
	Response response{.body = json::serialize(body)};
	add_outcome(services, *written, response);
	return response;
}

Response adopt_fleet(Services &services, daemon::ControlPlane &control_plane, const Call &call)
{
	const auto current =
		control_plane.adopt(call.subject.sub)
			.and_then([&] { return services.policies.policy(); })
			.transform([](PolicyRecord &&record) {
				return PolicyWritten{.record = std::move(record),
						     .unchanged = true,
						     .warnings = {std::string(adoption_warning)}};
			});
	return change_response(services, &control_plane, call, current);
}

Response push_config(Services &services, daemon::ControlPlane &control_plane, const Call &call)
{
	const std::string &body = call.request.body;
	if (body.size() > push_limit_bytes)
		return push_failure(services, 413,
				    text("the document has ", body.size(), " bytes; the limit is ",
					 push_limit_bytes, ": use PUT /api/v1/policy for larger policies"));
	if (trimmed(body).empty())
		return push_failure(services, 400, "empty body");
	const policy::Syntax sent = sends_yaml(call.request) ? policy::Syntax::yaml : policy::syntax_of(body);
	const policy::Stripped stripped = policy::strip(body, sent, unpushed_keys);
	if (std::ranges::count(stripped.keys, "routes") != 0)
		return push_failure(services, 400,
				    "routes: Neuwerk is not an HTTP proxy: use source_groups instead");
	const policy::Syntax syntax = stripped.keys.empty() ? sent : policy::Syntax::json;
	PolicyWrite write{.document = stripped.keys.empty() ? body : stripped.json,
			  .is_yaml = syntax == policy::Syntax::yaml,
			  .is_by_hand = true,
			  .author = call.subject.sub,
			  .message = call.query_value("message").value_or(""),
			  .request = request_name(call)};
	if (stripped.json == "{}")
		return push_failure(services, 400, "this is a node configuration: it contains no policy");
	if (!stripped.problem.empty()) // the steps below would read the document three more times
		return push_failure(services, 400, stripped.problem);
	auto written = check_integrations(services.store, write.document, write.is_yaml)
			       .and_then([&] { return read_push_options(control_plane, call, write); })
			       .transform([] { return PolicyWritten(); });
	if (!written)
		return change_response(services, nullptr, call, written);
	written = services.policies.write_policy(write);
	if (!written && written.error().kind == ErrorKind::invalid_argument &&
	    policy::accept(write.document, syntax, {}))
		return push_failure(services, 422, written.error().what);
	for (const std::string &key : stripped.keys)
		if (written)
			written->warnings.push_back(key + ": ignored: this key is configured on each node");
	if (written) {
		std::erase(written->warnings, daemon::unreachable_warning); // The answer names the nodes.
		if (control_plane.adopt_for_push(call.subject.sub))
			written->warnings.emplace(written->warnings.begin(), adoption_warning);
	}
	return change_response(services, &control_plane, call, written);
}

} // namespace neuwerk::api
