// Documents, headers and the check of integrations for the routes of the policy.
#include "api/policy_exchange.h"

#include "api/handling/handling.h"
#include "api/handling/stored_integrations.h"
#include "api/remembered_answers.h"
#include "base/address.h"
#include "base/printable.h"
#include "base/text.h"
#include "policy/policy.h"
#include "store/records/records.h"

#include <algorithm>
#include <utility>

namespace neuwerk::api {

namespace {

constexpr std::string_view everybody = "all"; // ?wait=
constexpr std::size_t read_twice_limit_bytes = 1 << 20;

// A header holds visible ASCII only, and not too much of it.
std::string header_text(std::string_view words)
{
	return printable_ascii(words.substr(0, warning_header_limit_bytes)) +
	       (words.size() > warning_header_limit_bytes ? "..." : "");
}

std::unexpected<Error> refuse(std::string what)
{
	return fail(ErrorKind::invalid_argument, std::move(what));
}

// `"7"`, `W/"7"` or `7`; `*` is any.
Result<std::optional<std::uint64_t>> expected_revision(const Request &request)
{
	const auto header = request.header("if-match");
	if (!header || *header == "*")
		return std::nullopt;
	std::string_view digits = *header;
	if (digits.starts_with("W/"))
		digits.remove_prefix(2);
	if (digits.size() >= 2 && digits.front() == '"' && digits.back() == '"')
		digits = digits.substr(1, digits.size() - 2);
	const auto revision = parse_number(digits, any_revision);
	if (!revision)
		return refuse(text("If-Match: '", *header, "' is not a revision of the policy"));
	return *revision;
}

} // namespace

bool is_by_hand(const Request &request)
{
	return lower(request.header("prefer").value_or("")).find("handling=strict") != std::string::npos;
}

Result<PolicyWrite> write_of(const Call &call)
{
	PolicyWrite write{.document = call.request.body,
			  .is_yaml = sends_yaml(call.request),
			  .is_by_hand = is_by_hand(call.request),
			  .author = call.subject.sub,
			  .message = call.query_value("message").value_or(""),
			  .request = request_name(call)};
	auto expected = expected_revision(call.request);
	if (!expected)
		return std::unexpected(expected.error());
	write.expected_revision = *expected;
	if (const auto confirm = call.query_value("confirm")) {
		const auto seconds = parse_number(*confirm, any_revision);
		if (!seconds)
			return refuse(text("confirm: '", *confirm, "' is not a number of seconds"));
		write.confirm_s = static_cast<std::int64_t>(*seconds);
	}
	if (const auto wait = call.query_value("wait")) {
		if (*wait != "required" && *wait != everybody)
			return refuse(text("wait: '", *wait, "' is not required or all"));
		write.wait_required = *wait == "required";
	}
	return write;
}

bool sends_yaml(const Request &request)
{
	const std::string type = lower(request.header("content-type").value_or(""));
	return type.find("yaml") != std::string::npos;
}

bool wants_yaml(const Call &call)
{
	return lower(call.query_value("format").value_or("")) == "yaml";
}

Response document_response(std::string json, bool as_yaml)
{
	if (!as_yaml)
		return {.body = std::move(json)};
	auto yaml = policy::to_yaml(json);
	if (!yaml)
		return error_response(yaml.error());
	return {.body = std::move(*yaml), .content_type = "application/yaml"};
}

Result<> check_sent(const Request &request)
{
	const policy::Syntax syntax =
		sends_yaml(request) ? policy::Syntax::yaml : policy::syntax_of(request.body);
	const bool is_person = syntax == policy::Syntax::yaml || is_by_hand(request);
	const auto read = policy::parse(request.body, syntax, model::Action::deny,
					is_person ? policy::Writer::person : policy::Writer::client);
	return read ? Result<>{} : std::unexpected(read.error());
}

Result<std::string> sent_document(Services &services, const Request &request)
{
	return check_sent(request).and_then([&] { return services.policies.with_defaults(request.body); });
}

Result<> check_integrations(const state::Store &store, std::string_view document, bool is_yaml,
			    IfInvalid if_invalid)
{
	// Most documents have no Kubernetes source or feed; those are read once, by whoever enforces them.
	if (document.find("integration") == std::string::npos && document.find("feeds") == std::string::npos)
		return {};
	const auto policy = is_yaml ? policy::parse(document, policy::Syntax::yaml, model::Action::deny,
						    policy::Writer::person)
				    : policy::parse(document, policy::Syntax::json, model::Action::deny,
						    policy::Writer::client);
	if (!policy && if_invalid == IfInvalid::refuse_large && document.size() > read_twice_limit_bytes)
		return std::unexpected(policy.error());
	if (!policy)
		return {};
	for (const model::SourceGroup &group : policy->source_groups)
		for (const model::KubernetesSource &source : group.sources.kubernetes) {
			const auto found = find_integration(store, source.integration);
			if (!found && found.error().kind == ErrorKind::not_found)
				return fail(ErrorKind::invalid_argument,
					    text("unknown kubernetes integration: ", source.integration));
			if (!found)
				return std::unexpected(found.error());
		}
	for (const model::NamedSet &set : policy->sets)
		for (const std::string &feed : set.feeds)
			if (const auto found = store.get(text(records::key::feed_definitions, feed));
			    found && !*found)
				return fail(ErrorKind::invalid_argument,
					    text("set '", set.id, "': unknown feed '", feed,
						 "': add it with `neuwerkctl feed add`"));
	return {};
}

Result<PolicyWritten> roll_back_checked(Services &services, const Call &call, std::uint64_t revision,
					const std::string &message)
{
	const auto old = services.policies.policy_at(revision);
	return (old ? check_integrations(services.store, old->document, false, IfInvalid::pass) : Result<>())
		.and_then([&] {
			return services.policies.roll_back_policy(revision, call.subject.sub, message,
								  request_name(call));
		});
}

void add_revision(const PolicyRecord &record, Response &response)
{
	response.headers.emplace_back("X-Neuwerk-Revision", std::to_string(record.revision));
	response.headers.emplace_back("ETag", text('"', record.revision, '"'));
}

void add_laggards(Services &services, const Call &call, const PolicyWritten &written, Response &response)
{
	if (!services.cluster || call.query_value("wait") != everybody)
		return;
	for (const std::string &member : services.cluster->wait_for_policy(written.record.revision))
		response.headers.emplace_back("X-Neuwerk-Not-Enforced-By", header_text(member));
}

void add_outcome(const Services &services, const PolicyWritten &written, Response &response)
{
	add_revision(written.record, response);
	response.headers.emplace_back("X-Neuwerk-Generation", std::to_string(written.generation));
	if (written.activation_pending)
		response.headers.emplace_back("X-Neuwerk-Activation", "pending");
	if (written.unchanged)
		response.headers.emplace_back("X-Neuwerk-Unchanged", "true");
	const std::size_t shown = std::min(written.warnings.size(), warning_header_limit_count);
	for (std::size_t i = 0; i < shown; i++)
		response.headers.emplace_back("X-Neuwerk-Warning", header_text(written.warnings[i]));
	if (shown < written.warnings.size())
		response.headers.emplace_back("X-Neuwerk-Warning",
					      text("and ", written.warnings.size() - shown,
						   " more: POST /api/v1/policy/validate shows all"));
	if (const std::string url = services.policy_url(); !url.empty() && !written.unchanged)
		response.headers.emplace_back(
			"X-Neuwerk-Warning",
			printable_ascii(text("the policy follows ", url,
					     ", whose next version overwrites this edit")));
}

} // namespace neuwerk::api
