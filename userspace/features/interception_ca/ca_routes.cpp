// Serves the routes of the interception CA.
#include "features/interception_ca/ca_routes.h"

#include "api/handling/handling.h"
#include "api/handling/settings_records.h"
#include "base/printable.h"
#include "base/spelling.h"
#include "base/timestamps.h"
#include "features/interception_ca/ca_slots.h"
#include "features/interception_ca/ca_upload.h"

#include <boost/json.hpp>

namespace neuwerk::interception {

namespace json = boost::json;
using api::Response;

namespace {

constexpr std::int64_t generated_lifetime_s = 3650 * day_s;
constexpr std::string_view generated_name = "Neuwerk DPI Root CA";

enum class Target { active, next };

Response pem_download(std::string pem, std::string_view file_name)
{
	return {.body = std::move(pem),
		.content_type = "application/x-pem-file",
		.headers = {{"Content-Disposition", text("attachment; filename=\"", file_name, '"')}}};
}

class CaHandlers {
public:
	CaHandlers(api::Services &services, NodeRole role) : services_(services), role_(std::move(role)) {}

	[[nodiscard]] Response show() const;
	[[nodiscard]] Response download(bool is_bundle) const;
	[[nodiscard]] Response download_root(std::string_view state) const;
	[[nodiscard]] Response generate(Target target, state::Session &session) const;
	[[nodiscard]] Response upload(Target target, std::string_view body, state::Session &session) const;
	// Runs CaSlots::activate or CaSlots::roll_back.
	[[nodiscard]] Response switch_ca(Result<> (CaSlots::*step)(), state::Session &session) const;
	[[nodiscard]] Response change(state::Session &session,
				      const std::function<Result<>(CaSlots &)> &edit) const;

private:
	[[nodiscard]] std::int64_t now_s() const
	{
		return services_.now_ms() / 1000;
	}
	[[nodiscard]] json::object describe(const StoredCa &stored) const;
	[[nodiscard]] Response status(const CaSlots &slots) const;
	[[nodiscard]] Response store(Target target, const crypto::Issued &ca, state::Session &session) const;

	api::Services &services_;
	const NodeRole role_;
};

json::object CaHandlers::describe(const StoredCa &stored) const
{
	json::object object{{"fingerprint_sha256", stored.fingerprint()}};
	const auto ca = stored.open(services_.sealing);
	if (!ca) {
		object["warnings"] = json::value_from(std::vector{"the CA is unusable: " + ca.error().what});
		return object;
	}
	object["subject"] = ca->chain.front().subject;
	object["certificate_sha256"] = ca->chain.front().fingerprint;
	object["not_before"] = format_time_s(ca->validity().from_s);
	object["not_after"] = format_time_s(ca->validity().until_s);
	object["warnings"] = json::value_from(ca->warnings(now_s()));
	return object;
}

Response CaHandlers::status(const CaSlots &slots) const
{
	json::object body{{"configured", slots.active.has_value()},
			  {"source", nullptr},
			  {"fingerprint_sha256", nullptr}};
	if (slots.active) {
		body["source"] = api::setting_source;
		for (const auto &member : describe(*slots.active))
			body[member.key()] = member.value();
	}
	if (slots.next)
		body["next"] = describe(*slots.next);
	if (slots.previous)
		body["previous"] = describe(*slots.previous);
	Response response{.body = json::serialize(body)};
	if (role_.is_data_plane)
		response.headers.emplace_back(
			"X-Neuwerk-Warning",
			"this node is a data plane and uses the CA of its control plane");
	return response;
}

Response CaHandlers::show() const
{
	const auto slots = CaSlots::read(services_.store);
	return slots ? status(*slots) : api::error_response(slots.error());
}

Response CaHandlers::download(bool is_bundle) const
{
	const auto slots = CaSlots::read(services_.store);
	if (!slots)
		return api::error_response(slots.error());
	if (!slots->active)
		return api::error_response(404, "tls intercept ca is not configured");
	std::string pem;
	if (is_bundle) {
		for (const std::optional<StoredCa> &stored : {slots->active, slots->next, slots->previous}) {
			if (!stored)
				continue;
			const auto ca = stored->open(services_.sealing);
			if (!ca)
				return api::error_response(500, "the CA is unusable: " + ca.error().what);
			if (!pem.contains(ca->chain.back().pem))
				pem += ca->chain.back().pem;
		}
	} else if (pem = slots->active->certificates_pem; pem.contains("PRIVATE KEY")) {
		// Earlier releases accepted a certificate file that also held the key.
		const auto certificates = crypto::read_certificates(std::exchange(pem, ""));
		for (const auto &each : certificates.value_or(std::vector<crypto::CaCertificate>()))
			pem += each.pem;
	}
	return pem_download(std::move(pem),
			    is_bundle ? "neuwerk-interception-ca.crt" : "neuwerk-dpi-root-ca.crt");
}

// Many trust stores take one certificate from a file. Each CA has its own file name, so that installing the
// next one does not overwrite the active one.
Response CaHandlers::download_root(std::string_view state) const
{
	constexpr std::size_t name_digit_count = 8;
	if (state != "active" && state != "next" && state != "previous")
		return api::error_response(404, "a CA is active, next or previous");
	const auto slots = CaSlots::read(services_.store);
	if (!slots)
		return api::error_response(slots.error());
	const auto &stored = state == "active" ? slots->active
			     : state == "next" ? slots->next
					       : slots->previous;
	if (!stored)
		return api::error_response(404, text("there is no ", state, " CA"));
	const auto ca = stored->open(services_.sealing);
	if (!ca)
		return api::error_response(500, "the CA is unusable: " + ca.error().what);
	const crypto::CaCertificate &root = ca->chain.back();
	return pem_download(root.pem,
			    text("neuwerk-ca-", root.fingerprint.substr(0, name_digit_count), ".crt"));
}

Response CaHandlers::change(state::Session &session, const std::function<Result<>(CaSlots &)> &edit) const
{
	const auto slots = CaSlots::change(session, edit);
	return slots ? status(*slots) : api::error_response(slots.error());
}

Response CaHandlers::store(Target target, const crypto::Issued &ca, state::Session &session) const
{
	if (role_.is_data_plane)
		return api::error_response(
			409, "this node is a data plane: set the interception CA on its control plane");
	const auto stored = StoredCa::seal(ca, services_.sealing);
	if (!stored)
		return api::error_response(stored.error());
	return change(session, [&](CaSlots &slots) {
		if (target == Target::next)
			return slots.stage(*stored);
		slots.replace(*stored);
		return Result<>();
	});
}

Response CaHandlers::generate(Target target, state::Session &session) const
{
	// Two CAs of one name are hard to tell apart in a trust store.
	const std::string name = target == Target::next
					 ? text(generated_name, ' ', format_basic_time(now_s()))
					 : std::string(generated_name);
	const auto ca = crypto::create_ca(
		name, {.from_s = now_s() - day_s, .until_s = now_s() + generated_lifetime_s});
	if (!ca)
		return api::error_response(ca.error());
	return store(target, {std::string(trimmed(ca->certificate_pem)), ca->key_pem}, session);
}

Response CaHandlers::upload(Target target, std::string_view body, state::Session &session) const
{
	const auto sent = read_upload(body);
	if (!sent)
		return api::error_response(sent.error());
	const Authority &ca = sent->authority;
	// A staged CA may become valid later.
	const std::int64_t used_s =
		target == Target::next ? std::max(now_s(), ca.validity().from_s) : now_s();
	const auto fit = ca.check_valid_at(used_s).and_then(
		[&] { return check_not_cluster_ca(ca, services_.store, role_.stream_ca_pem()); });
	if (!fit)
		return api::error_response(as_bad_pair(fit.error()));
	Response response = store(target, {sent->certificates_pem, ca.key_pem}, session);
	if (response.status == 200)
		for (const std::string &warning : ca.warnings(now_s()))
			response.headers.emplace_back("X-Neuwerk-Warning", printable_ascii(warning));
	return response;
}

Response CaHandlers::switch_ca(Result<> (CaSlots::*step)(), state::Session &session) const
{
	return change(session, [&](CaSlots &slots) -> Result<> {
		if (auto done = (slots.*step)(); !done || !slots.active)
			return done;
		const auto valid = slots.active->open(services_.sealing).and_then([&](const Authority &ca) {
			return ca.check_valid_at(now_s());
		});
		return valid ? valid : fail(ErrorKind::conflict, "cannot use that CA: " + valid.error().what);
	});
}

constexpr api::Schema ca_schema{"InterceptCa", R"({"type": "object", "properties": {
"fingerprint_sha256": {"type": "string", "description": "SHA-256 of the PEM text, in hex"},
"subject": {"type": "string"}, "certificate_sha256": {"type": "string", "description": "SHA-256 of the DER, in hex"},
"not_before": {"type": "string"}, "not_after": {"type": "string"},
"warnings": {"type": "array", "items": {"type": "string"}}
}, "optional": ["subject", "certificate_sha256", "not_before", "not_after"]})"};

constexpr api::Schema status_schema{"InterceptCaStatus", R"({"type": "object", "properties": {
"configured": {"type": "boolean"},
"source": {"anyOf": [{"type": "string", "enum": ["local", "cluster"]}, {"type": "null"}], "description": "null until it is set"},
"fingerprint_sha256": {"type": ["string", "null"], "description": "SHA-256 of the PEM text, in hex"},
"subject": {"type": "string"}, "certificate_sha256": {"type": "string", "description": "SHA-256 of the DER, in hex"},
"not_before": {"type": "string"}, "not_after": {"type": "string"},
"warnings": {"type": "array", "items": {"type": "string"}},
"next": {"$ref": "#/components/schemas/InterceptCa"}, "previous": {"$ref": "#/components/schemas/InterceptCa"},
"etag": {"type": "string", "description": "with etags=true"}
}, "optional": ["subject", "certificate_sha256", "not_before", "not_after", "warnings", "next", "previous", "etag"]})"};

constexpr api::Schema upload_schema{"InterceptCaUpload", R"({"type": "object", "properties": {
"ca_cert_pem": {"type": "string", "description": "the CA certificate, and its issuers if it is an intermediate"},
"ca_key_pem": {"type": ["string", "null"], "description": "this or ca_key_der_b64"},
"ca_key_der_b64": {"type": ["string", "null"]}
}, "required": ["ca_cert_pem"]})"};

using SharedHandlers = std::shared_ptr<const CaHandlers>;

void add_ca_reads(api::Routes &routes, const SharedHandlers &ca)
{
	const auto add = [&](std::string_view path, const api::Documentation &documentation,
			     const auto &handle) {
		routes.push_back({.method = api::Method::get,
				  .path = path,
				  .access = api::Access::user,
				  .reads = api::Reads::no_body,
				  .placement = api::Placement::leader_or_stale,
				  .documentation = documentation,
				  .handle = handle});
	};
	const auto pem_file = [](std::string_view summary) {
		return api::Documentation{.tag = "Settings",
					  .summary = summary,
					  .response = R"({"type":"string"})",
					  .response_type = "application/x-pem-file"};
	};
	add("/api/v1/settings/tls-intercept-ca",
	    {.tag = "Settings",
	     .summary = "Get the status of the TLS interception CA",
	     .response = "#InterceptCaStatus",
	     .schemas = {ca_schema, status_schema, upload_schema}},
	    [ca](const api::Call &) { return ca->show(); });
	add("/api/v1/settings/tls-intercept-ca/cert", pem_file("Download the CA certificate"),
	    [ca](const api::Call &) { return ca->download(false); });
	add("/api/v1/settings/tls-intercept-ca/bundle",
	    pem_file("Download all CA certificates that clients should trust"),
	    [ca](const api::Call &) { return ca->download(true); });
	add("/api/v1/settings/tls-intercept-ca/bundle/{state}",
	    pem_file("Download the one certificate to trust for the active, next or previous CA"),
	    [ca](const api::Call &call) { return ca->download_root(call.parameters.at(0)); });
}

void add_ca_writes(api::Routes &routes, const SharedHandlers &ca)
{
	using enum api::Method;
	using Change = decltype(api::Route::change);
	const auto add = [&](api::Method method, std::string_view path, std::string_view summary,
			     Change change) {
		routes.push_back({.method = method,
				  .path = path,
				  .access = api::Access::user,
				  .reads = method == put ? api::Reads::json_body : api::Reads::no_body,
				  .placement = api::Placement::leader,
				  .documentation = {.tag = "Settings",
						    .summary = summary,
						    .request = method == put ? "#InterceptCaUpload" : "",
						    .response = "#InterceptCaStatus"},
				  .change = std::move(change)});
	};
	const auto uploading = [&](Target target) -> Change {
		return [ca, target](const api::Call &call, state::Session &session) {
			return ca->upload(target, call.request.body, session);
		};
	};
	const auto generating = [&](Target target) -> Change {
		return [ca, target](const api::Call &, state::Session &session) {
			return ca->generate(target, session);
		};
	};
	const auto switching = [&](Result<> (CaSlots::*step)()) -> Change {
		return [ca, step](const api::Call &, state::Session &session) {
			return ca->switch_ca(step, session);
		};
	};
	const auto erasing = [&](void (*edit)(CaSlots &)) -> Change {
		return [ca, edit](const api::Call &, state::Session &session) {
			return ca->change(session, [&](CaSlots &slots) {
				edit(slots);
				return Result<>();
			});
		};
	};
	add(put, "/api/v1/settings/tls-intercept-ca", "Upload a CA certificate and its private key",
	    uploading(Target::active));
	add(erase, "/api/v1/settings/tls-intercept-ca", "Delete the CA",
	    erasing([](CaSlots &slots) { slots = {}; }));
	add(post, "/api/v1/settings/tls-intercept-ca/generate", "Generate a CA, replacing the current one",
	    generating(Target::active));
	add(put, "/api/v1/settings/tls-intercept-ca/next", "Upload the next CA of a rotation",
	    uploading(Target::next));
	add(post, "/api/v1/settings/tls-intercept-ca/next/generate", "Generate the next CA of a rotation",
	    generating(Target::next));
	add(erase, "/api/v1/settings/tls-intercept-ca/next", "Cancel a rotation by deleting the next CA",
	    erasing([](CaSlots &slots) { slots.next.reset(); }));
	add(post, "/api/v1/settings/tls-intercept-ca/activate", "Start signing with the next CA",
	    switching(&CaSlots::activate));
	add(post, "/api/v1/settings/tls-intercept-ca/rollback", "Return to the previous CA",
	    switching(&CaSlots::roll_back));
	add(erase, "/api/v1/settings/tls-intercept-ca/previous",
	    "Finish a rotation by deleting the previous CA",
	    erasing([](CaSlots &slots) { slots.previous.reset(); }));
}

} // namespace

void add_ca_routes(api::Routes &routes, api::Services &services, const NodeRole &role)
{
	const auto ca = std::make_shared<const CaHandlers>(services, role);
	add_ca_reads(routes, ca);
	add_ca_writes(routes, ca);
}

} // namespace neuwerk::interception
