// Serves the settings that apply to every node. Each row of store/records/node_settings.h gets three routes.
#include "api/all_routes.h"
#include "api/handling/handling.h"
#include "api/handling/settings_records.h"
#include "base/text.h"
#include "base/timestamps.h"

#include <boost/json.hpp>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

using records::NodeSetting;

// Owns the strings that the routes' views point to.
struct SettingTexts {
	explicit SettingTexts(const NodeSetting &of)
	    : setting(of), path(text("/api/v1/settings/", of.name)), show(text("Show ", of.what)),
	      change(text("Change ", of.what, ", permanently or temporarily"))
	{
		const std::string word =
			text(R"({"type": "string", "enum": )",
			     json::serialize(json::array(of.choices.begin(), of.choices.end())), '}');
		// clang-format off
		schema = text(R"({"type": "object", "properties": {")", of.field, R"(": {"anyOf": [)", word, R"(, {"type": "null"}],
			"description": "null: each node has the one of its configuration"},
			"expires_at": {"anyOf": [{"type": "string", "format": "date-time"}, {"type": "null"}]},
			"etag": {"type": "string", "description": "with etags=true"}}, "optional": ["etag"]})");
		update_schema = text(R"({"type": "object", "properties": {")", of.field, R"(": )", word, R"(,
			"ttl_secs": {"type": ["integer", "null"], "minimum": 1, "maximum": )", choice_longest_s, R"(,
			"description": "seconds until it expires"}}, "required": [")", of.field, R"("]})");
		// clang-format on
	}

	const NodeSetting &setting;
	std::string path, show, change, schema, update_schema;
};

Response show_choice(const NodeSetting &setting, const Choice &choice, std::int64_t now_ms)
{
	json::object body{{setting.field, nullptr}, {"expires_at", nullptr}};
	if (choice.counts_at(now_ms)) {
		body[setting.field] = choice.word;
		if (choice.until_ms)
			body["expires_at"] = format_time(*choice.until_ms);
	}
	return {.body = json::serialize(body)};
}

Response get_choice(const NodeSetting &setting, Services &services)
{
	const auto record = services.store.get(setting.key);
	if (!record)
		return error_response(record.error());
	const auto choice = *record ? choice_of(setting, (*record)->value) : Choice{};
	return choice ? show_choice(setting, *choice, services.now_ms()) : error_response(choice.error());
}

Response put_choice(const NodeSetting &setting, std::int64_t now_ms, const Call &call,
		    state::Session &session)
{
	Choice choice;
	constexpr std::int64_t endless = INT64_MAX;
	std::int64_t ttl_s = endless;
	Fields fields(call.request.body);
	fields.required(setting.field, choice.word, setting.choices);
	fields.optional("ttl_secs", ttl_s);
	if (ttl_s != endless && (ttl_s < 1 || ttl_s > choice_longest_s))
		fields.refuse(text("ttl_secs: 1 to ", choice_longest_s, ", 30 days"));
	if (const auto read = fields.result(); !read)
		return error_response(read.error());
	if (ttl_s != endless)
		choice.until_ms = now_ms + ttl_s * 1000;
	const auto written =
		session.write({state::put(std::string(setting.key), record_of(setting, choice))});
	return written ? show_choice(setting, choice, now_ms) : error_response(written.error());
}

void add_setting(Routes &routes, Services &services, const SettingTexts &texts)
{
	const NodeSetting &setting = texts.setting;
	const auto add = [&](Method method, Reads reads, Placement placement,
			     Documentation documentation) -> Route & {
		documentation.tag = "Settings";
		documentation.response = texts.schema;
		return routes.emplace_back(Route{.method = method,
						 .path = texts.path,
						 .access = Access::user,
						 .reads = reads,
						 .placement = placement,
						 .documentation = std::move(documentation),
						 .handle = nullptr});
	};
	add(Method::get, Reads::no_body, Placement::leader_or_stale, {.summary = texts.show}).handle =
		[&setting, &services](const Call &) { return get_choice(setting, services); };
	add(Method::put, Reads::json_body, Placement::leader,
	    {.summary = texts.change, .request = texts.update_schema})
		.change = [&setting, &services](const Call &call, state::Session &session) {
		return put_choice(setting, services.now_ms(), call, session);
	};
	add(Method::erase, Reads::no_body, Placement::leader,
	    {.summary = "Revert to each member's config.yaml"})
		.change = [&setting](const Call &, state::Session &session) {
		const auto written = session.write({state::erase(std::string(setting.key))});
		return written ? show_choice(setting, {}, 0) : error_response(written.error());
	};
}

} // namespace

void add_node_settings_routes(Routes &routes, Services &services)
{
	static const std::vector<SettingTexts> all(records::node_settings().begin(),
						   records::node_settings().end());
	for (const SettingTexts &texts : all)
		add_setting(routes, services, texts);
}

} // namespace neuwerk::api
