// Shows a feed without its URL and headers, which may contain keys.
#include "features/feeds/routes.h"

#include "api/stale_writes.h"
#include "base/timestamps.h"
#include "features/feeds/catalogue.h"

#include <boost/json.hpp>

namespace neuwerk::feeds {

namespace {

namespace json = boost::json;
using api::Call;
using api::Method;
using api::Response;

constexpr std::size_t default_entry_count = 20, entry_limit = 10'000;
constexpr std::int64_t preview_timeout_s = 25; // The client and the other members wait for the response.

// clang-format off
const std::vector<api::Schema> schemas{
	{"FeedOmissions", R"({"type": "object", "properties": {"count": {"type": "integer"}, "examples": {"type": "array", "items":
{"type": "object", "properties": {"position": {"type": "integer"}, "what": {"type": "string"}}}}}})"},
	{"FeedVersion", R"({"type": "object", "properties": {"id": {"type": "string"}, "format": {"type": "string"}, "published": {"type": ["string", "null"]},
"networks": {"type": "integer"}, "hostnames": {"type": "integer"}, "alert_only": {"type": "integer", "description": "entries that rules ignore"},
"ipv4_addresses": {"type": "integer"}, "ipv6_sites": {"type": "integer", "description": "networks of 48 bits"},
"skipped": {"$ref": "#/components/schemas/FeedOmissions"}, "reserved": {"$ref": "#/components/schemas/FeedOmissions"},
"ignored": {"$ref": "#/components/schemas/FeedOmissions"},
"never_blocked": {"$ref": "#/components/schemas/FeedOmissions"}, "warnings": {"type": "array", "items": {"type": "string"}},
"entries": {"type": "array", "description": "a sample; not in the list of feeds", "items": {"title": "FeedEntry", "type": "object", "properties": {
"entry": {"type": "string"}, "kind": {"type": "string", "enum": ["network", "host", "exception", "url_host"]},
"tcp_ports": {"type": "array", "items": {"type": "integer"}}, "udp_ports": {"type": "array", "items": {"type": "integer"}},
"expires": {"type": ["string", "null"]}}}}}, "optional": ["entries"]})"},
	{"Feed", R"({"type": "object", "properties": {"name": {"type": "string"}, "source": {"type": "string", "description": "the scheme and host, or upload"},
"format": {"type": ["string", "null"]}, "select": {"type": "array", "items": {"type": "string"}}, "keep_reserved": {"type": "boolean"},
"use_url_hosts": {"type": "boolean"}, "include_subdomains": {"type": "boolean"},
"interval_secs": {"type": "integer"}, "threat_severity": {"type": "string"},
"state": {"type": "string", "enum": ["downloading", "current", "held", "stale", "empty"]}, "problem": {"type": "string"},
"last_attempt_by": {"type": ["string", "null"], "description": "a node id"},
"last_attempt_at": {"type": ["string", "null"]}, "last_success_at": {"type": ["string", "null"]}, "next_attempt_at": {"type": ["string", "null"]},
"age_secs": {"type": ["integer", "null"]}, "used_by": {"type": "array", "items": {"type": "string"}, "description": "sets of the policy"},
"unused": {"type": "boolean", "description": "no enabled rule or group uses it"},
"enforced": {"anyOf": [{"$ref": "#/components/schemas/FeedVersion"}, {"type": "null"}]},
"held": {"anyOf": [{"$ref": "#/components/schemas/FeedVersion"}, {"type": "null"}]},
"etag": {"type": "string", "description": "with etags=true"}}, "optional": ["etag"]})"},
	{"FeedRequest", R"({"type": "object", "properties": {"url": {"type": "string"}, "headers": {"type": "array", "items": {"type": "string"}},
"content_base64": {"type": "string", "description": "instead of url"}, "format": {"type": "string"}, "select": {"type": "array", "items": {"type": "string"}},
"keep_reserved": {"type": "boolean"}, "use_url_hosts": {"type": "boolean"}, "include_subdomains": {"type": "boolean"},
"interval_secs": {"type": "integer"},
"threat_severity": {"type": "string", "enum": ["none", "low", "medium", "high", "critical"]}}})"}};
constexpr std::string_view refresh_schema = R"({"type": "object", "properties": {"force": {"type": "boolean"},
"content_base64": {"type": "string", "description": "for a feed without a url"}}})";
// clang-format on

json::value time_or_null(std::int64_t unix_ms)
{
	return unix_ms == 0 || unix_ms == INT64_MAX ? json::value()
						    : json::value(format_time_s(unix_ms / 1000));
}

// The entries come in the order of their buckets, so a short list is a sample of the whole.
json::array entries_of(const sets::Parts &parts, std::size_t limit_count)
{
	std::vector<std::string_view> lines;
	for (std::size_t bucket = 0; bucket < sets::bucket_count && lines.size() < limit_count; bucket++)
		std::ranges::copy(parts.at(bucket).lines(), std::back_inserter(lines));
	lines.resize(std::min(lines.size(), limit_count));
	std::ranges::sort(lines);
	json::array entries;
	for (const std::string_view each : lines) {
		const sets::FeedLine line = sets::FeedLine::parse(each);
		const auto [tcp, udp] = sets::parse_ports(line.ports);
		entries.push_back({{"entry", line.target},
				   {"kind", line.is_exception    ? "exception"
					    : line.is_alert_only ? "url_host"
					    : line.is_network()  ? "network"
								 : "host"},
				   {"tcp_ports", json::value_from(tcp)},
				   {"udp_ports", json::value_from(udp)},
				   {"expires", line.expires_s == INT64_MAX
						       ? json::value()
						       : json::value(format_time_s(line.expires_s))}});
	}
	return entries;
}

Result<std::size_t> entry_count_of(const Call &call)
{
	const auto count =
		parse_number(call.query_value("limit").value_or(text(default_entry_count)), entry_limit);
	return count ? count : fail(ErrorKind::invalid_argument, text("limit: expected 0 to ", entry_limit));
}

Result<std::optional<std::string>> content_of(std::string_view body)
{
	std::optional<std::string> encoded;
	api::Fields fields(body);
	fields.optional("content_base64", encoded);
	if (const auto read = fields.result(); !read || !encoded)
		return read.transform([] { return std::optional<std::string>(); });
	auto content = crypto::from_base64(*encoded);
	if (!content)
		return fail(ErrorKind::invalid_argument, "content_base64: it is not padded Base64");
	return std::optional(std::move(*content));
}

class FeedHandlers {
public:
	FeedHandlers(state::Store &store, RouteDependencies deps) : store_(store), deps_(std::move(deps)) {}

	[[nodiscard]] Result<> check_node() const
	{
		if (deps_.is_data_plane)
			return fail(ErrorKind::forbidden,
				    "a data plane gets its feeds from the control plane: ask there");
		return deps_.repository ? Result<>() : fail(ErrorKind::unavailable, "the store is not open");
	}

	[[nodiscard]] Result<json::value> list(const Call &) const
	{
		return repository().list().transform([&](const std::vector<StoredFeed> &all) {
			json::array views;
			for (const StoredFeed &feed : all)
				views.push_back(view_of(feed));
			return json::value(std::move(views));
		});
	}

	[[nodiscard]] Result<json::value> show(const Call &call) const
	{
		const auto count = entry_count_of(call);
		return count.and_then([&](std::size_t) { return repository().get(call.parameters.at(0)); })
			.transform([&](const StoredFeed &feed) {
				// A client that waits for a download must learn whether its result is
				// enforced.
				const bool is_loaded =
					!deps_.loader || deps_.loader->load_unless_busy(feed.definition.name);
				json::object view = view_of(feed);
				if (!is_loaded && view["state"] == "current")
					view["state"] = "downloading";
				if (const sets::SharedList list = enforced_list(feed.definition.name);
				    list && view["enforced"].is_object())
					view["enforced"].get_object()["entries"] =
						entries_of(list->parts, *count);
				// A new download may replace the held parts meanwhile. The sample is
				// optional.
				if (view["held"].is_object())
					if (const auto held =
						    repository().sample_held(feed.definition.name, *count))
						view["held"].get_object()["entries"] =
							entries_of(*held, *count);
				return json::value(std::move(view));
			});
	}

	[[nodiscard]] Result<json::value> put(const Call &call) const
	{
		const auto feed = Definition::of_request(call.parameters.at(0), call.request.body);
		return feed.and_then([&](const Definition &) { return content_of(call.request.body); })
			.and_then([&](std::optional<std::string> &&content) {
				return repository().put(*feed, std::move(content), call.subject.sub,
							call.query_value("replace") != "false",
							unchanged(call));
			})
			.and_then([&] { return show(call); });
	}

	[[nodiscard]] Result<json::value> edit(const Call &call) const
	{
		auto content = NW_TRY(content_of(call.request.body));
		NW_TRY(repository().edit(call.parameters.at(0), call.request.body, std::move(content),
					 call.subject.sub, unchanged(call)));
		return show(call);
	}

	[[nodiscard]] Result<json::value> refresh(const Call &call) const
	{
		const std::string &name = call.parameters.at(0);
		const std::string_view body =
			call.request.body.empty() ? std::string_view("{}") : call.request.body;
		bool is_forced = false;
		Result<> read = [&] {
			api::Fields fields(body);
			fields.optional("force", is_forced);
			return fields.result();
		}();
		return read.and_then([&] { return content_of(body); })
			.and_then([&](std::optional<std::string> &&content) {
				return content ? repository().upload(name, std::move(*content),
								     call.subject.sub)
					       : repository().request_download(name, is_forced,
									       call.subject.sub);
			})
			.and_then([&] { return show(call); });
	}

	[[nodiscard]] Result<json::value> approve(const Call &call) const
	{
		NW_TRY(repository().approve(call.parameters.at(0), call.query_value("id").value_or(""),
					    call.subject.sub));
		return show(call);
	}

	[[nodiscard]] Result<json::value> erase(const Call &call) const
	{
		const std::string &name = call.parameters.at(0);
		if (const std::vector<std::string> users = users_of(name);
		    !users.empty() && repository().get(name))
			return fail(ErrorKind::conflict,
				    text("set '", users.front(),
					 "' of the policy has this feed: remove it there first"));
		if (deps_.is_policy_provisional() && repository().get(name))
			return fail(ErrorKind::conflict, "a policy change awaits confirmation or is rolling "
							 "out, and its rollback may need this feed");
		return repository().erase(name, call.subject.sub, unchanged(call)).transform([] {
			return json::value();
		});
	}

	[[nodiscard]] Result<json::value> preview(const Call &call) const
	{
		const auto count = entry_count_of(call);
		const auto feed = count.and_then(
			[&](std::size_t) { return Definition::of_request("preview", call.request.body); });
		const auto pages_in =
			[&](std::optional<std::string> &&content) -> Result<std::vector<std::string>> {
			if (content.has_value() == !feed->url.empty())
				return fail(ErrorKind::invalid_argument,
					    "a preview needs either a url or content_base64");
			DownloadOptions options = deps_.download_options();
			options.timeout_s = std::min(options.timeout_s, preview_timeout_s);
			return content ? pages_of(std::move(*content))
				       : repository()
						 .preview(*feed, options)
						 .pages.transform_error([](const Error &error) {
							 return Error{ErrorKind::invalid_argument,
								      "the download failed: " + error.what};
						 });
		};
		return feed.and_then([&](const Definition &) { return content_of(call.request.body); })
			.and_then(pages_in)
			.and_then([&](std::vector<std::string> &&pages) {
				return repository().read(*feed, std::move(pages));
			})
			.transform([&](const Version &version) {
				json::object view = json_of(version.summary);
				view["entries"] = entries_of(version.parts, *count);
				return json::value(std::move(view));
			});
	}

private:
	[[nodiscard]] Repository &repository() const
	{
		return deps_.repository.value();
	}

	[[nodiscard]] Repository::Precondition unchanged(const Call &call) const
	{
		return [this, &call] { return api::check_entity_tag(store_, call); };
	}

	// While the node fails to enforce the stored version, it has only the entries of an older one.
	[[nodiscard]] json::value enforced_view(const StoredFeed &stored, bool has_fault) const
	{
		if (!has_fault)
			return stored.status.has_entries() ? json_of(stored.status.enforced) : json::value();
		const sets::SharedList list = enforced_list(stored.definition.name);
		const Summary summary = list ? count_entries(list->parts) : Summary();
		return summary.network_count + summary.name_count == 0 ? json::value() : json_of(summary);
	}

	[[nodiscard]] sets::SharedList enforced_list(const std::string &feed) const
	{
		const auto feeds = deps_.sets.feeds();
		const auto found = feeds->states.find(feed);
		return found == feeds->states.end() ? nullptr : found->second->list;
	}

	[[nodiscard]] std::vector<std::string> users_of(const std::string &feed) const
	{
		std::vector<std::string> ids;
		if (const auto active = deps_.sets.active_policy())
			for (const model::NamedSet &set : active->written.sets)
				if (std::ranges::count(set.feeds, feed) != 0)
					ids.push_back(set.id);
		return ids;
	}

	[[nodiscard]] json::object view_of(const StoredFeed &stored) const
	{
		const auto &[feed, status, revision] = stored;
		const std::int64_t now_ms = deps_.now_ms();
		const auto active = deps_.sets.active_policy();
		const std::string fault = deps_.loader ? deps_.loader->fault_of(feed.name) : "";
		const char *state = status.is_downloading || status.requested_ms != 0     ? "downloading"
				    : !status.has_entries() && status.hold_reason.empty() ? "empty"
				    : !status.error.empty() || !fault.empty()             ? "stale"
				    : !status.hold_reason.empty()                         ? "held"
											  : "current";
		return {{"name", feed.name},
			{"source", feed.source()},
			{"format", feed.format.empty() ? json::value() : json::value(feed.format)},
			{"select", json::value_from(feed.selection)},
			{"keep_reserved", feed.keeps_reserved},
			{"use_url_hosts", feed.uses_url_hosts},
			{"include_subdomains", feed.includes_subdomains},
			{"interval_secs", feed.interval_s},
			{"threat_severity", feed.severity.empty() ? "none" : feed.severity},
			{"state", state},
			{"problem", fault.empty() ? problem_of(status) : fault},
			{"last_attempt_by",
			 status.started_ms == 0 ? json::value() : json::value(status.node_id)},
			{"last_attempt_at", time_or_null(status.started_ms)},
			{"last_success_at", time_or_null(status.succeeded_ms)},
			{"next_attempt_at", time_or_null(std::max(status.due_ms(feed, now_ms), now_ms))},
			{"age_secs",
			 status.succeeded_ms == 0
				 ? json::value()
				 : json::value(std::max<std::int64_t>(now_ms - status.succeeded_ms, 0) /
					       1000)},
			{"used_by", json::value_from(users_of(feed.name))},
			{"unused", !active || !(active->destination_feeds.contains(feed.name) ||
						active->source_feeds.contains(feed.name))},
			{"enforced", enforced_view(stored, !fault.empty())},
			{"held",
			 status.hold_reason.empty() ? json::value() : json::value(json_of(status.held))}};
	}

	state::Store &store_;
	const RouteDependencies deps_;
};

} // namespace

std::string problem_of(const Status &status)
{
	const std::string cause = !status.error.empty() || status.hold_reason.empty()
					  ? status.error
					  : "a new version awaits approval, because " + status.hold_reason;
	if (!status.has_entries())
		return text(cause, cause.empty() ? "" : "; ",
			    "it has no entries yet, so it allows nothing and blocks nothing");
	if (cause.empty())
		return {};
	return text(cause, "; the version of ", format_time_s(status.succeeded_ms / 1000), " stays enforced");
}

void add_feed_routes(api::Routes &routes, state::Store &store, const RouteDependencies &deps)
{
	using api::Reads;
	const auto handlers = std::make_shared<const FeedHandlers>(store, deps);
	const auto add = [&](Method method, std::string_view path, Reads reads,
			     api::Documentation documentation,
			     Result<json::value> (FeedHandlers::*handler)(const Call &) const) {
		documentation.tag = "Feeds";
		const auto handle = [handlers, handler](const Call &call) {
			const auto result =
				handlers->check_node().and_then([&] { return (*handlers.*handler)(call); });
			if (!result)
				return api::error_response(result.error());
			return result->is_null() ? Response{.status = 204}
						 : Response{.body = json::serialize(*result)};
		};
		routes.push_back(
			{method, path, api::Access::user, reads,
			 method == Method::get ? api::Placement::leader_or_stale : api::Placement::leader,
			 std::move(documentation), handle});
	};
	constexpr std::string_view one = "/api/v1/feeds/{name}";
	add(Method::get, "/api/v1/feeds", Reads::no_body,
	    {.summary = "List feeds",
	     .response = R"({"type": "array", "items": {"$ref": "#/components/schemas/Feed"}})",
	     .schemas = schemas},
	    &FeedHandlers::list);
	add(Method::get, one, Reads::no_body,
	    {.summary = "Get a feed and some of its entries", .response = "#Feed", .query = {"limit"}},
	    &FeedHandlers::show);
	add(Method::put, one, Reads::policy_body,
	    {.summary = "Create or replace a feed; a download continues after the response",
	     .request = "#FeedRequest",
	     .response = "#Feed",
	     .query = {"replace", "limit"}},
	    &FeedHandlers::put);
	add(Method::patch, one, Reads::policy_body,
	    {.summary = "Change the given settings of a feed; the others stay",
	     .request = "#FeedRequest",
	     .response = "#Feed",
	     .query = {"limit"}},
	    &FeedHandlers::edit);
	add(Method::erase, one, Reads::no_body,
	    {.summary = "Delete a feed; 409 while a set of the policy has it", .success = 204},
	    &FeedHandlers::erase);
	add(Method::post, "/api/v1/feeds/{name}/refresh", Reads::policy_body,
	    {.summary = "Start a download, or upload new content",
	     .request = refresh_schema,
	     .response = "#Feed"},
	    &FeedHandlers::refresh);
	add(Method::post, "/api/v1/feeds/{name}/approve", Reads::no_body,
	    {.summary = "Enforce the version that awaits approval", .response = "#Feed", .query = {"id"}},
	    &FeedHandlers::approve);
	add(Method::post, "/api/v1/feed-previews", Reads::policy_body,
	    {.summary = "Show what a feed would take and skip, without storing it",
	     .request = "#FeedRequest",
	     .response = "#FeedVersion",
	     .query = {"limit"}},
	    &FeedHandlers::preview);
	add_catalogue_route(routes);
}

} // namespace neuwerk::feeds
