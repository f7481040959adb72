// Maps paths to records, adds their tags to reads, and makes writes require the records that they checked.
#include "api/stale_writes.h"

#include "api/handling/handling.h"
#include "base/json_fields.h"
#include "base/text.h"
#include "store/records/node_settings.h"

#include <boost/json.hpp>

namespace neuwerk::api {

namespace {

namespace json = boost::json;
namespace key = records::key;

constexpr std::size_t tag_length_bytes = 16;

struct ObjectKind {
	std::string path;                   // of the object or of its collection
	std::string_view what;              // for the error message
	std::vector<std::string_view> keys; // of its records; in a collection, the id follows
	std::string_view id_field = {};     // empty: there is no collection
};

const std::vector<ObjectKind> &object_kinds()
{
	static const std::vector<ObjectKind> all = [] {
		std::vector<ObjectKind> kinds{
			{"/api/v1/service-accounts", "the service account", {key::accounts}, "id"},
			{"/api/v1/feeds", "the feed", {key::feed_definitions}, "name"},
			{"/api/v1/settings/sso/providers", "the provider", {key::sso_providers}, "id"},
			{"/api/v1/settings/performance-mode", "the setting", {key::performance_mode}},
			{"/api/v1/settings/threat-intel", "the setting", {key::threat_intel}},
			{"/api/v1/settings/tls-intercept-ca",
			 "the interception CA",
			 {key::intercept_ca_certificate, key::next_intercept_ca,
			  key::previous_intercept_ca}}};
		for (const records::NodeSetting &setting : records::node_settings())
			kinds.push_back(
				{text("/api/v1/settings/", setting.name), "the setting", {setting.key}});
		return kinds;
	}();
	return all;
}

const ObjectKind *kind_at(std::string_view path)
{
	const auto found = std::ranges::find_if(object_kinds(), [&](const ObjectKind &kind) {
		return path == kind.path || path.starts_with(kind.path + '/');
	});
	return found == object_kinds().end() ? nullptr : &*found;
}

// The routes below an item of a collection, such as the tokens of an account, serve other objects.
bool serves_one_object(const ObjectKind &kind, const Route &route)
{
	return kind.id_field.empty() || route.path == text(kind.path, "/{", kind.id_field, '}');
}

std::string id_in(const ObjectKind &kind, const Call &call)
{
	if (kind.id_field.empty() || call.parameters.empty())
		return {};
	const std::string &written = call.parameters.front();
	return kind.id_field == "id" ? parse_uuid(written).value_or(written) : written;
}

struct ObjectState {
	std::string tag;
	bool exists = false;
	std::vector<state::Operation> requirements = {}; // They hold until the object changes.
};

// Each member of a leaderless cluster seals secrets with its own key, and all members must compute the same
// tag. A record with a secret therefore has another field that changes with each write.
std::string without_envelopes(const std::string &value)
{
	const auto fields = json_fields::object_of(value);
	if (!fields)
		return value;
	std::map<std::string_view, std::string> sorted;
	for (const auto &[name, field] : *fields)
		if (!name.ends_with("_envelope"))
			sorted[name] = json::serialize(field);
	return json::serialize(json::value_from(sorted));
}

Result<ObjectState> read_state(const state::Session &session, const ObjectKind &kind, std::string_view id)
{
	ObjectState object;
	std::string content;
	for (const std::string_view prefix : kind.keys) {
		const std::string name = text(prefix, id);
		const auto record = NW_TRY(session.get(name));
		object.exists |= record.has_value();
		object.requirements.push_back(state::require(name, record ? record->revision : 0));
		content += record ? crypto::sha256(without_envelopes(record->value)) : "-";
	}
	object.tag = text('"', crypto::to_hex(crypto::sha256(content).substr(0, tag_length_bytes)), '"');
	return object;
}

// If-Match is "*" or a list of quoted tags. A tag without its quotes is accepted too.
Result<ObjectState> read_unchanged(const state::Session &session, const ObjectKind &kind, const Call &call)
{
	ObjectState object = NW_TRY(read_state(session, kind, id_in(kind, call)));
	const std::string_view wanted = call.request.header("if-match").value_or("");
	if (wanted == "*" ? object.exists || kind.id_field.empty()
			  : wanted.contains(object.tag) || text('"', wanted, '"') == object.tag)
		return object;
	return fail(ErrorKind::conflict,
		    text(kind.what, " has changed since you read it, so nothing was written: "
				    "check its current state, and repeat the change if it still applies"));
}

// Adds the requirements of the checked state to the first write.
class CheckedSession final : public state::Session {
public:
	CheckedSession(state::Store &store, state::Session &outer, const ObjectKind &kind, const Call &call)
	    : Session(store, outer.actor()), outer_(outer), kind_(kind), call_(call)
	{
	}

	[[nodiscard]] Result<std::optional<state::Record>> get(std::string_view name) const override
	{
		return outer_.get(name);
	}
	[[nodiscard]] Result<std::vector<state::Record>> list(std::string_view prefix) const override
	{
		return outer_.list(prefix);
	}
	[[nodiscard]] Result<state::Index> write(std::vector<state::Operation> operations) override
	{
		if (has_written_)
			return outer_.write(std::move(operations));
		auto object = read_unchanged(outer_, kind_, call_);
		if (!object) { // A handler would retry after a conflict.
			refusal_ = object.error();
			return fail(ErrorKind::invalid_argument, object.error().what);
		}
		std::ranges::move(operations, std::back_inserter(object->requirements));
		auto written = outer_.write(std::move(object->requirements));
		has_written_ = written.has_value();
		return written;
	}

	[[nodiscard]] const std::optional<Error> &refusal() const
	{
		return refusal_;
	}

private:
	state::Session &outer_;
	const ObjectKind &kind_;
	const Call &call_;
	bool has_written_ = false;
	std::optional<Error> refusal_;
};

void check_write(Route &route, state::Store &store, const ObjectKind &kind)
{
	route.change = [&store, &kind, change = std::move(route.change)](const Call &call,
									 state::Session &session) {
		if (!call.request.header("if-match"))
			return change(call, session);
		if (const auto unchanged = read_unchanged(session, kind, call); !unchanged)
			return error_response(unchanged.error());
		CheckedSession checked(store, session, kind, call);
		Response response = change(call, checked);
		return checked.refusal() ? error_response(*checked.refusal()) : response;
	};
}

using Tags = std::map<std::string, std::string, std::less<>>; // by id

Result<Tags> read_tags(const state::Session &session, const ObjectKind &kind, const Call &call, bool is_list)
{
	std::vector<std::string> ids;
	if (is_list) {
		const auto all = NW_TRY(session.list(kind.keys.front()));
		for (const state::Record &record : all)
			ids.push_back(record.key.substr(kind.keys.front().size()));
	} else {
		ids.push_back(id_in(kind, call));
	}
	Tags tags;
	for (const std::string &id : ids)
		tags[id] = NW_TRY(read_state(session, kind, id)).tag;
	return tags;
}

// An item that was created after the tags were read gets one that matches nothing.
std::string with_tags(const std::string &body, const ObjectKind &kind, const Tags &tags)
{
	json::value tree = json::parse(body, {}, {.allow_invalid_utf8 = true});
	if (json::array *items = tree.if_array()) {
		for (json::value &item : *items) {
			const auto found = tags.find(std::string_view(item.at(kind.id_field).as_string()));
			item.as_object()["etag"] = found == tags.end() ? R"("")" : found->second;
		}
	} else {
		tree.as_object()["etag"] = tags.begin()->second;
	}
	return json::serialize(tree);
}

// The tags are read before the object, so a tag never describes a newer state than the body.
void tag_read(Route &route, state::Store &store, const ObjectKind &kind, bool is_list)
{
	route.documentation.query.emplace_back("etags");
	route.handle = [&store, &kind, is_list, handle = std::move(route.handle)](const Call &call) {
		const std::string choice = call.query_value("etags").value_or("false");
		if (choice != "true" && choice != "false")
			return error_response(400, "etags must be true or false");
		if (is_list && choice == "false")
			return handle(call);
		const auto tags = read_tags(state::Session(store, ""), kind, call, is_list);
		Response response = handle(call);
		if (response.status != 200)
			return response;
		if (!tags)
			return error_response(tags.error());
		if (!is_list)
			response.headers.emplace_back("ETag", tags->begin()->second);
		if (choice == "true")
			response.body = with_tags(response.body, kind, *tags);
		return response;
	};
}

} // namespace

bool checks_entity_tag(const Route &route)
{
	const ObjectKind *kind = kind_at(route.path);
	return kind && route.method != Method::get && serves_one_object(*kind, route);
}

Result<> check_entity_tag(state::Store &store, const Call &call)
{
	const ObjectKind *kind = kind_at(call.request.path);
	if (kind && call.request.header("if-match"))
		NW_TRY(read_unchanged(state::Session(store, ""), *kind, call));
	return {};
}

void refuse_stale_writes(Routes &routes, state::Store &store)
{
	for (Route &route : routes) {
		const ObjectKind *kind = kind_at(route.path);
		if (!kind || route.documentation.response_type != "application/json")
			continue;
		const bool is_object = serves_one_object(*kind, route);
		if (route.method == Method::get && (is_object || route.path == kind->path))
			tag_read(route, store, *kind, !is_object);
		else if (is_object && route.change)
			check_write(route, store, *kind);
	}
}

} // namespace neuwerk::api
