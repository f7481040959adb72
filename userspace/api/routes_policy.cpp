// Serves the routes that read, write, compare and test the policy and its revisions.
#include "api/all_routes.h"
#include "api/handling/handling.h"
#include "api/policy_exchange.h"
#include "api/remembered_answers.h"
#include "base/error_cause.h"
#include "base/json_fields.h"
#include "base/printable.h"
#include "base/address.h"
#include "api/unreached_nodes.h"
#include "base/text.h"
#include "policy/policy.h"

#include <boost/json.hpp>

#include <utility>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

constexpr std::string_view tag = "Policies";

// clang-format off
constexpr std::string_view written_schema = "#Policy";
constexpr std::string_view review_schema = R"({"type": "object", "properties": {
"warnings": {"type": "array", "items": {"type": "string"}},
"not_enforceable": {"type": "array", "items": {"type": "string"}, "description": "what a write would refuse"},
"document": {"type": "object", "description": "with ?document=true: the document as a write would store it"}}, "optional": ["document"]})";
constexpr std::string_view question_schema = R"({"title": "ExplainRequest", "type": "object", "properties": {
"source": {"type": "string"}, "destination": {"type": "string", "description": "an address, a hostname or a URL"},
"hostname": {"type": "string", "description": "for an address: the name under which the client reaches it"},
"shows_hostname": {"type": "boolean", "description": "whether the connection has that name as its TLS server name or Host; by default only on ports 80 and 443"},
"method": {"type": "string", "description": "for a URL; GET by default"},
"headers": {"type": "object", "additionalProperties": {"type": "string"}, "description": "for a URL"},
"protocol": {"type": "string", "description": "tcp, udp, icmp, icmpv6, esp, gre or a number; required without a URL"},
"source_port": {"type": "integer"}, "destination_port": {"type": "integer"},
"icmp_type": {"type": "integer"}, "icmp_code": {"type": "integer"}
}, "required": ["source", "destination"]})";
constexpr std::string_view explanation_schema = R"({"title": "PacketExplanation", "type": "object", "properties": {
"verdict": {"type": "string", "description": "of the first packet; no_address if an allowed name has no address"}, "why": {"type": "string"}, "allowed": {"type": "boolean"},
"generation": {"type": "integer"}, "revision": {"type": "integer"}, "group": {"type": "string"},
"rule": {"type": "string"}, "mode": {"type": "string"}, "audit": {"type": "string"},
"policy_allows": {"type": "boolean", "description": "if this is true and allowed is false, why names what else drops the packet"},
"rejected": {"type": "boolean", "description": "present if the client gets a TCP reset or an ICMP error"},
"forward_to": {"type": "string", "description": "the inside address and port that a port forward chooses"},
"dns": {"type": "object", "description": "present for a hostname", "properties": {"response": {"type": "string"},
"why": {"type": "string"}, "address": {"type": "string", "description": "the one that was evaluated; empty without any"},
"only_cause": {"type": "boolean", "description": "present if the rules allow the packets, but no rule makes the name resolve"}},
"optional": ["only_cause"]},
"inspection": {"type": "object", "description": "present if a TLS or HTTP rule applies", "properties": {"intercepted": {"type": "boolean"},
"needs_certificate": {"type": "boolean"}, "needs_response": {"type": "boolean"}, "reason": {"type": "string"},
"injections": {"type": "array", "items": {"type": "string"}, "description": "the ids of the injection rules that apply"}},
"optional": ["injections"]},
"block": {"type": "object", "description": "the temporary block that drops the packet", "properties": {"network": {"type": "string"},
"since": {"type": "string"}, "until": {"type": "string"}, "by": {"type": "string"}, "reason": {"type": "string"}}},
"sets": {"type": "array", "description": "the entries by which the packet is in a set of that group or rule", "items": {
"title": "SetMatch", "type": "object", "properties": {"set": {"type": "string", "description": "empty for a threat feed or a Kubernetes source"},
"side": {"type": "string", "enum": ["source", "destination"]}, "entry": {"type": "string"}, "origin": {"type": "string"}, "expires": {"type": ["string", "null"]}}}},
"expired_rule": {"type": "object", "description": "the rule that would decide if it had not expired", "properties": {"group": {"type": "string"},
"rule": {"type": "string"}, "action": {"type": "string", "enum": ["allow", "deny"]}, "expired_at": {"type": "string", "format": "date-time"}}},
"grants": {"type": "array", "items": {"$ref": "#/components/schemas/DnsGrant"}}, "hint": {"type": "string"},
"expired_grants": {"type": "array", "items": {"$ref": "#/components/schemas/DnsGrant"}},
"ingress": {"type": "string"}, "egress": {"type": "string"}, "gateway": {"type": "string"},
"external_address": {"type": "string", "description": "the source address after SNAT; empty if it is not translated"}},
"optional": ["rejected", "forward_to", "dns", "inspection", "block", "sets", "hint", "expired_grants", "expired_rule"]})";
constexpr std::string_view pair_schema = R"({"description": "two documents or revisions; or one document, which is compared with ?revision=, else with the current policy", "type": "object", "properties": {
"from": {"type": ["object", "string", "integer", "null"]}, "to": {"type": ["object", "string", "integer", "null"]}}})";
constexpr std::string_view difference_schema = R"({"title": "PolicyDifference", "type": "object", "properties": {
"equivalent": {"type": "boolean", "description": "no packet is treated differently"},
"complete": {"type": "boolean", "description": "false: there may be more examples"},
"default_policy_changed": {"type": "boolean"}, "groups": {"type": "object"}, "rules": {"type": "object"},
"fields": {"type": "array", "description": "what changed inside rules and groups; null: not there", "items": {"title": "FieldChange", "type": "object",
"properties": {"path": {"type": "string"}, "field": {"type": "string"}, "from": {}, "to": {}}}},
"access": {"title": "AccessChanges", "type": "object", "description": "which clients gain or lose what", "properties": {
"complete": {"type": "boolean", "description": "false: changes may be missing, and a listed one may have further exceptions"},
"changes": {"type": "array", "description": "up to 50 of each effect, and as many conditional ones", "items": {"type": "object", "properties": {
"effect": {"type": "string", "enum": ["closes", "opens", "redirects", "inspects"],
"description": "inspects: the decryption, the HTTP or certificate restrictions, or the injected secrets change"}, "sentence": {"type": "string"},
"conditional": {"type": "boolean", "description": "it applies only if a name resolves to a particular address"},
"example": {"$ref": "#/components/schemas/ExamplePacket"},
"rules_before": {"type": "array", "items": {"type": "string"}, "description": "the rules and defaults that decide, in words"},
"rules_after": {"type": "array", "items": {"type": "string"}}}}}}},
"warnings": {"type": "array", "items": {"type": "string"}, "description": "what the new policy needs and this node lacks: a CA, a secret, or entries of a feed"},
"confirm": {"$ref": "#/components/schemas/UnconfirmedRevision", "description": "present if one document is compared while a revision awaits confirmation"},
"opens": {"type": "integer", "description": "pairs of rules, before and now, between which packets begin to pass; 1000 with closes at most"},
"closes": {"type": "integer", "description": "the same for packets that cease to pass"},
"closes_everything": {"type": "boolean", "description": "the old policy allows some packets, and the new one allows none"},
"flows": {"type": ["object", "null"], "description": "the open flows of this node; null if they are unknown, or if the caller may not read data about clients", "properties": {
"active": {"type": "integer"}, "judged": {"type": "integer", "description": "the flows that were evaluated: at most 100000, for at most one second"},
"ending": {"type": "integer", "description": "the evaluated flows that would end"}}},
"ending_flows": {"type": "array", "description": "up to 20 of the flows that would end", "items": {
"title": "ExamplePacket", "type": "object", "properties": {"source": {"type": "string"}, "destination": {"type": "string"}, "protocol": {"type": "string"},
"source_port": {"type": "integer"}, "destination_port": {"type": "integer"}, "icmp_type": {"type": "integer"}, "icmp_code": {"type": "integer"},
"hostname": {"type": "string"}, "inbound": {"type": "boolean"}, "any_external_address": {"type": "boolean"}},
"optional": ["hostname", "inbound", "any_external_address"]}},
"examples": {"type": "array", "description": "from and to may also differ only in rejected or forward_to", "items": {"type": "object",
"properties": {"packet": {"$ref": "#/components/schemas/ExamplePacket"}, "to": {"$ref": "#/components/schemas/PacketOutcome"},
"from": {"title": "PacketOutcome", "type": "object", "properties": {"allowed": {"type": "boolean"}, "verdict": {"type": "string"}, "group": {"type": "string"},
"rule": {"type": "string"}, "match": {"type": ["object", "null"]}, "rejected": {"type": "boolean"}, "forward_to": {"type": "string"}},
"optional": ["rejected", "forward_to"]}}}}}, "optional": ["confirm"]})";
constexpr std::string_view tests_schema = R"({"title": "PolicyTestRun", "type": "object", "properties": {"passed": {"type": "boolean"},
"tests": {"type": "array", "items": {"type": "object", "properties": {"name": {"type": "string"},
"passed": {"type": "boolean"}, "detail": {"type": "string"}, "allowed": {"type": "boolean"}, "verdict": {"type": "string"}, "group": {"type": "string"},
"rule": {"type": "string"}, "rejected": {"type": "boolean"}, "forward_to": {"type": "string"}}, "optional": ["rejected", "forward_to"]}}}})";
constexpr std::string_view rollback_schema = R"({"type": "object", "properties": {
"revision": {"type": "integer"}, "message": {"type": ["string", "null"]}}, "required": ["revision"]})";
constexpr std::string_view status_schema = R"({"title": "PolicyStatus", "type": "object", "properties": {"revision": {"type": "integer"},
"generation": {"type": "integer"}, "enforced_revision": {"type": "integer"},
"enforced_since": {"type": ["string", "null"], "format": "date-time"}, "pending": {"type": ["object", "null"]},
"unreached": {"type": "array", "items": {"type": "string"}, "description": "nodes that lack this confirmation"},
"confirm": {"anyOf": [{"title": "UnconfirmedRevision", "type": "object", "properties": {"revision": {"type": "integer"},
"previous_revision": {"type": "integer"}, "deadline": {"type": "string", "format": "date-time"}}}, {"type": "null"}]},
"source": {"title": "PolicySource", "type": "object", "description": "present if this node follows policy.url", "properties": {
"url": {"type": "string", "description": "without its query"}, "error": {"type": ["string", "null"], "description": "why the document is not applied"},
"last_success": {"type": ["string", "null"], "format": "date-time"}, "edited": {"type": "boolean", "description": "an edit has replaced the document"}}},
"last_error": {"type": ["string", "null"]}}, "optional": ["unreached", "source"]})";
constexpr std::string_view record_schema = R"({"title": "PolicyRevision", "type": "object", "properties": {"revision": {"type": "integer"},
"time": {"type": "string", "format": "date-time"}, "author": {"type": "string"}, "message": {"type": "string"},
"source": {"type": "string"}, "name": {"type": ["string", "null"]}, "mode": {"type": "string"},
"document": {"type": "object", "description": "absent in the list of revisions"}}, "optional": ["document"]})";
constexpr std::string_view history_schema = R"({"type": "array", "items": {"$ref": "#/components/schemas/PolicyRevision"}})";
// clang-format on

json::object object_of(const PolicyRecord &record)
{
	return {{"revision", record.revision},
		{"time", record.time},
		{"author", record.author},
		{"message", record.message},
		{"source", record.source},
		{"name", record.name ? json::value(*record.name) : json::value()},
		{"mode", record.mode}};
}

Response answer(Result<std::string> result)
{
	return result ? Response{.body = std::move(*result)} : error_response(result.error());
}

// The stored document, which it takes out of `written`, with the headers of the write.
Response written_response(const Services &services, PolicyWritten &written)
{
	Response response{.body = std::move(written.record.document)};
	add_outcome(services, written, response);
	return response;
}

Response answer(const Services &services, Result<PolicyWritten> written)
{
	return written ? written_response(services, *written) : error_response(written.error());
}

// ?format=source returns the YAML as it was written, if that is known.
Response record_response(const Call &call, const PolicyRecord &record, std::string json)
{
	Response response = call.query_value("format") == "source" && !record.yaml.empty()
				    ? Response{.body = record.yaml, .content_type = "application/yaml"}
				    : document_response(std::move(json), wants_yaml(call));
	add_revision(record, response);
	return response;
}

Response get_policy(Services &services, const Call &call)
{
	auto record = services.policies.policy();
	if (!record)
		return error_response(record.error());
	return record_response(call, *record, std::move(record->document));
}

Response put_policy(Services &services, const Call &call)
{
	const auto write = write_of(call);
	if (!write)
		return error_response(write.error());
	if (const auto known = check_integrations(services.store, write->document, write->is_yaml); !known)
		return error_response(known.error());
	auto written = services.policies.write_policy(*write);
	if (!written)
		return error_response(written.error());
	Response response = written_response(services, *written);
	add_laggards(services, call, *written, response);
	return response;
}

Response validate(Services &services, const Call &call)
{
	const bool is_yaml = sends_yaml(call.request);
	if (!is_yaml && is_by_hand(call.request))
		if (const auto checked = check_sent(call.request); !checked)
			return error_response(checked.error());
	const auto review =
		services.policies.validate_policy(call.request.body, is_yaml, is_by_hand(call.request));
	if (!review)
		return error_response(review.error());
	json::array warnings(review->warnings.begin(), review->warnings.end());
	json::array refusals(review->not_enforceable.begin(), review->not_enforceable.end());
	if (const auto known = check_integrations(services.store, call.request.body, is_yaml); !known)
		refusals.emplace_back(known.error().what);
	json::object body{{"warnings", std::move(warnings)}, {"not_enforceable", std::move(refusals)}};
	if (call.query_value("document") == "true") {
		const auto accepted =
			sent_document(services, call.request).and_then([](const std::string &sent) {
				return policy::accept(sent, policy::syntax_of(sent),
						      {.writer = policy::Writer::record});
			});
		if (!accepted)
			return error_response(accepted.error());
		body["document"] = json::parse(accepted->stored);
	}
	return {.body = json::serialize(body)};
}

Result<std::string> document_at(Services &services, std::uint64_t revision)
{
	auto record = NW_TRY(services.policies.policy_at(revision));
	return std::move(record.document);
}

Result<std::string> current_document(Services &services)
{
	auto record = NW_TRY(services.policies.policy());
	return std::move(record.document);
}

// Returns one side of a comparison: a revision, a document, or its text. The default is the current policy.
Result<std::string> side_of(Services &services, const Body &body, std::string_view key)
{
	auto written = NW_TRY(body.json_or_none(key));
	if (!written)
		return current_document(services);
	if (const auto revision = parse_number(*written, any_revision))
		return document_at(services, *revision);
	if (written->starts_with('[')) // The slower reader of YAML would get it, and refuse it at its end.
		return fail(ErrorKind::invalid_argument,
			    text(key, ": expected a policy, its text or a revision, not a list"),
			    key == "from" ? ErrorCause::invalid_from_policy : ErrorCause::invalid_to_policy);
	auto document = NW_TRY(written->starts_with('"') ? body.text(key) : std::move(*written));
	return services.policies.with_defaults(std::move(document));
}

// A write of the document would replace the deadline.
void add_pending_confirmation(Services &services, Response &response)
{
	json::object status =
		json_fields::object_of(services.policies.policy_status()).value_or(json::object());
	if (!status["confirm"].is_object())
		return;
	json::object difference = json_fields::object_of(response.body).value_or(json::object());
	difference["confirm"] = status["confirm"];
	response.body = json::serialize(difference);
}

Response compare(Services &services, const Call &call)
{
	const std::string &sent = call.request.body;
	const Result<Body> body = sends_yaml(call.request)
					  ? Result<Body>(fail(ErrorKind::invalid_argument, "a YAML document"))
					  : Body::parse(sent);
	if (body && (body->has("from") || body->has("to"))) {
		const auto from = side_of(services, *body, "from");
		if (!from)
			return error_response(from.error());
		const auto to = side_of(services, *body, "to");
		if (!to)
			return error_response(to.error());
		return answer(services.queries.diff_policies(*from, *to));
	}
	const auto asked = call.query_value("revision");
	const auto revision = asked ? parse_number(*asked, any_revision) : Result<std::uint64_t>(0);
	if (!revision)
		return error_response(400, "invalid revision");
	const auto from = asked ? services.policies.policy_at(*revision) : services.policies.policy();
	if (!from)
		return error_response(from.error());
	const auto to = sent_document(services, call.request);
	if (!to)
		return error_response(to.error());
	Response response = answer(services.queries.diff_policies(from->document, *to));
	if (response.status != 200)
		return response;
	add_revision(*from, response); // the base of the comparison
	add_pending_confirmation(services, response);
	return response;
}

// Clients compare before they write, so they can ask before an edit that the URL will overwrite.
Response diff(Services &services, const Call &call)
{
	Response response = compare(services, call);
	// Even the number of ending flows would tell which destinations are in use.
	if (response.status == 200 && lacks_role_beside_admin(call.subject, Access::clients)) {
		json::object difference = json_fields::object_of(response.body).value_or(json::object());
		difference["flows"] = nullptr;
		difference["ending_flows"] = json::array();
		response.body = json::serialize(difference);
	}
	if (const std::string url = services.policy_url(); !url.empty())
		response.headers.emplace_back("X-Neuwerk-Policy-Source", printable_ascii(url));
	return response;
}

Response test(Services &services, const Call &call)
{
	const auto document = call.request.body.empty() ? current_document(services)
							: sent_document(services, call.request);
	return document ? answer(services.queries.test_policy(*document)) : error_response(document.error());
}

Response history(Services &services)
{
	const auto records = services.policies.policy_history();
	if (!records)
		return error_response(records.error());
	json::array out;
	for (const PolicyRecord &record : *records)
		out.push_back(object_of(record));
	return {.body = json::serialize(out)};
}

Response history_entry(Services &services, const Call &call)
{
	const auto revision = parse_number(call.parameters.at(0), any_revision);
	if (!revision)
		return error_response(400, "invalid revision");
	const auto record = services.policies.policy_at(*revision);
	if (!record)
		return error_response(record.error());
	// Embeds the stored document verbatim, which preserves its numbers and key order.
	std::string body = json::serialize(object_of(*record));
	body.back() = ',';
	return record_response(call, *record, text(body, "\"document\":", record->document, '}'));
}

Response roll_back(Services &services, const Call &call)
{
	const auto body = Body::parse(call.request.body);
	if (!body)
		return error_response(body.error());
	const auto revision = body->integer_or_none("revision");
	if (!revision)
		return error_response(revision.error());
	if (!*revision || **revision < 0)
		return error_response(400, "invalid json: revision: a revision of the history is required");
	const auto message = body->text_or_none("message");
	if (!message)
		return error_response(message.error());
	return answer(services, roll_back_checked(services, call, static_cast<std::uint64_t>(**revision),
						  message->value_or("")));
}

Response confirm(Services &services, const Call &call)
{
	const auto confirmed = services.policies.confirm_policy(call.subject.sub, request_name(call));
	if (!confirmed)
		return error_response(confirmed.error());
	boost::json::value status = boost::json::parse(services.policies.policy_status());
	if (const auto unreached = await_confirmed_nodes(services); !unreached.empty())
		status.as_object()["unreached"] = boost::json::value_from(unreached);
	return {.body = boost::json::serialize(status)};
}

Response get_status(Services &services, const Call &)
{
	return {.body = services.with_policy_source(services.policies.policy_status())};
}

} // namespace

void add_policy_routes(Routes &routes, Services &services)
{
	const auto add = [&](Method method, std::string_view path, Reads reads, Placement placement,
			     Documentation documentation,
			     std::function<Response(Services &, const Call &)> handle) {
		documentation.tag = tag;
		// A POST that this node handles locally is a read-only query about a document or a packet.
		const bool asks = method == Method::post && placement == Placement::here;
		routes.push_back({.method = method,
				  .path = path,
				  .access = asks ? Access::token : Access::user,
				  .reads = reads,
				  .placement = placement,
				  .documentation = std::move(documentation),
				  .handle = [&services, handle = std::move(handle)](const Call &call) {
					  return handle(services, call);
				  }});
	};
	add(Method::get, "/api/v1/policy", Reads::no_body, Placement::leader_or_stale,
	    {.summary = "Get the current policy as it was written",
	     .response = written_schema,
	     .query = {"format"}},
	    get_policy);
	add(Method::put, "/api/v1/policy", Reads::policy_body, Placement::leader,
	    {.summary = "Replace the policy; returns once it is stored and enforced, unless "
			"X-Neuwerk-Activation is pending",
	     .request = "#Policy",
	     .response = written_schema,
	     .query = {"wait", "confirm", "message"}},
	    put_policy);
	add(Method::post, "/api/v1/policy/validate", Reads::policy_body, Placement::here,
	    {.summary = "Validate a document without applying it",
	     .request = "#Policy",
	     .response = review_schema,
	     .query = {"document"}},
	    validate);
	add(Method::post, "/api/v1/policy/explain", Reads::json_body, Placement::here,
	    {.summary = "Explain the verdict and the deciding rule for the first packet of a flow",
	     .request = question_schema,
	     .response = explanation_schema},
	    [](Services &all, const Call &call) { return answer(all.queries.explain(call.request.body)); });
	routes.back().access = Access::clients; // It shows the names that clients have resolved.
	add(Method::post, "/api/v1/policy/diff", Reads::policy_body, Placement::here,
	    {.summary = "Compare two policies and list packets that they treat differently",
	     .request = pair_schema,
	     .response = difference_schema,
	     .query = {"revision"}},
	    diff);
	add(Method::post, "/api/v1/policy/test", Reads::policy_body, Placement::here,
	    {.summary = "Run the tests of a document, or of the current policy if there is no body",
	     .request = "#Policy",
	     .response = tests_schema},
	    test);
	add(Method::get, "/api/v1/policy/history", Reads::no_body, Placement::leader_or_stale,
	    {.summary = "List the last 50 revisions, newest first", .response = history_schema},
	    [](Services &all, const Call &) { return history(all); });
	add(Method::get, "/api/v1/policy/history/{revision}", Reads::no_body, Placement::leader_or_stale,
	    {.summary = "Get one revision with its document", .response = record_schema, .query = {"format"}},
	    history_entry);
	add(Method::post, "/api/v1/policy/rollback", Reads::json_body, Placement::leader,
	    {.summary = "Restore an earlier revision as a new revision",
	     .request = rollback_schema,
	     .response = written_schema},
	    roll_back);
	add(Method::post, "/api/v1/policy/confirm", Reads::no_body, Placement::leader,
	    {.summary = "Confirm a policy that was written with ?confirm=", .response = status_schema},
	    confirm);
	add(Method::get, "/api/v1/policy/status", Reads::no_body, Placement::here,
	    {.summary = "Get the revision that this node enforces and any pending change",
	     .response = status_schema},
	    get_status);
}

} // namespace neuwerk::api
