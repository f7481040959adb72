// Serves the routes for threat findings, silences and the status of threat feeds.
#include "features/threats/routes_threats.h"

#include "api/handling/handling.h"
#include "api/handling/settings_records.h"
#include "store/records/threat_silence.h"
#include "api/members/peer_queries.h"
#include "base/text.h"
#include "store/records/records.h"

#include <boost/json.hpp>

#include <algorithm>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

Response findings(Services &services, const ThreatSource &source, const Call &call, bool is_of_all)
{
	const auto settings = read_threat_intel(services.store);
	if (!settings)
		return error_response(settings.error());
	if (!settings->is_enabled)
		return {.body = R"({"items":[],"partial":false,"node_errors":[],"nodes_queried":0,"nodes_responded":0,"disabled":true})"};
	const auto query = threat_query(services.store, call);
	if (!query)
		return error_response(query.error());
	const std::string own = json::serialize(source.findings(*query));
	const Report report{Report::Kind::threats, "/api/v1/threats/findings/local", call.request.query,
			    query->limit};
	Response response = is_of_all
				    ? merged_report(services, call, report, own, *merge_threats(query->limit))
				    : own_report(own);
	if (response.status == 200)
		response.body.insert(response.body.size() - 1, R"(,"disabled":false)");
	return response;
}

Response feeds_status(Services &services, const ThreatSource &source)
{
	const auto settings = read_threat_intel(services.store);
	if (!settings)
		return error_response(settings.error());
	json::object status = source.feed_status();
	json::array feeds;
	for (const std::string_view feed : threat_feeds)
		feeds.push_back({{"feed", feed},
				 {"enabled", false},
				 {"indicator_counts", {{"hostname", 0}, {"ip", 0}}}});
	for (const json::value &feed : status["feeds"].as_array()) {
		const auto index =
			std::ranges::find(threat_feeds, std::string_view(feed.at("feed").as_string())) -
			std::begin(threat_feeds);
		(index < std::ssize(threat_feeds) ? feeds.at(static_cast<std::size_t>(index))
						  : feeds.emplace_back(nullptr)) = feed;
	}
	status["feeds"] = std::move(feeds);
	status["disabled"] = !settings->is_enabled;
	return {.body = json::serialize(status)};
}

Response show_silences(const Document &silences)
{
	auto list = silences.read();
	if (!list)
		return error_response(list.error());
	return {.body = *list ? std::move(**list) : std::string(records::no_silences)};
}

Response add_silence(Services &services, Document &silences, const Call &call, state::Session &session)
{
	auto silence = records::read_silence(call.request.body);
	if (!silence)
		return error_response(silence.error());
	silence->id = crypto::random_uuid();
	silence->created_at_s = services.now_ms() / 1000;
	silence->created_by = call.subject.sub;
	std::string entry = json_of(*silence);
	const auto added = silences.change(session, [&](const std::optional<std::string> &list) {
		return records::append_silence(list, entry);
	});
	if (!added)
		return error_response(added.error());
	return {.body = std::move(entry)};
}

Response remove_silence(Document &silences, const Call &call, state::Session &session)
{
	const auto removed = silences.change(session, [&](const std::optional<std::string> &list) {
		return records::erase_silence(list, call.parameters.at(0));
	});
	return removed ? Response{.status = 204} : error_response(removed.error());
}

void add_findings_routes(Routes &routes, Services &services, const ThreatSource &source)
{
	for (const bool is_of_all : {true, false})
		routes.push_back(
			{.method = Method::get,
			 .path = is_of_all ? "/api/v1/threats/findings" : "/api/v1/threats/findings/local",
			 .access = Access::clients,
			 .reads = Reads::no_body,
			 .placement = is_of_all ? Placement::leader : Placement::here,
			 .documentation = {.tag = "Threats",
					   .summary = is_of_all ? "List threat findings"
								: "List the threat findings of this node",
					   .response = "#ThreatFindings",
					   .query = {"indicator_type", "severity", "source_group",
						     "observation_layer", "feed", "match_source",
						     "alertable_only", "alertable", "since", "until",
						     "limit"}},
			 .handle = [&services, &source, is_of_all](const Call &call) {
				 return findings(services, source, call, is_of_all);
			 }});
	routes.push_back(
		{.method = Method::get,
		 .path = "/api/v1/threats/feeds/status",
		 .access = Access::user,
		 .reads = Reads::no_body,
		 .placement = Placement::leader_or_stale,
		 .documentation = {.tag = "Threats",
				   .summary = "Get the status of the threat feeds",
				   .response = "#ThreatFeedStatus"},
		 .handle = [&services, &source](const Call &) { return feeds_status(services, source); }});
}

} // namespace

void add_threats_routes(Routes &routes, Services &services, const ThreatSource &source)
{
	add_findings_routes(routes, services, source);
	const auto silences =
		std::make_shared<Document>(services.store, std::string(records::key::threat_silences));
	routes.push_back({.method = Method::get,
			  .path = "/api/v1/threats/silences",
			  .access = Access::user,
			  .reads = Reads::no_body,
			  .placement = Placement::leader_or_stale,
			  .documentation = {.tag = "Threats",
					    .summary = "List silences, oldest first",
					    .response = "#ThreatSilences"},
			  .handle = [silences](const Call &) { return show_silences(*silences); }});
	routes.push_back(
		{.method = Method::post,
		 .path = "/api/v1/threats/silences",
		 .access = Access::user,
		 .reads = Reads::json_body,
		 .placement = Placement::leader,
		 .documentation = {.tag = "Threats",
				   .summary = "Store a silence for an indicator or a hostname pattern",
				   .request = "#ThreatSilenceCreate",
				   .response = "#ThreatSilence"},
		 .change = [&services, silences](const Call &call, state::Session &session) {
			 return add_silence(services, *silences, call, session);
		 }});
	routes.push_back({.method = Method::erase,
			  .path = "/api/v1/threats/silences/{id}",
			  .access = Access::user,
			  .reads = Reads::no_body,
			  .placement = Placement::leader,
			  .documentation = {.tag = "Threats", .summary = "Delete a silence", .success = 204},
			  .change = [silences](const Call &call, state::Session &session) {
				  return remove_silence(*silences, call, session);
			  }});
}

} // namespace neuwerk::api
