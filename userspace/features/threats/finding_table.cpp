// Merges sightings by indicator, layer, source of the match and group.
#include "features/threats/finding_table.h"

#include "base/json_fields.h"
#include "base/spelling.h"
#include "base/text.h"

#include <algorithm>

namespace neuwerk::threats {

namespace {

namespace json = boost::json;

std::string text_in(const json::object &finding, std::string_view key)
{
	return json_fields::text_member(finding, key).value_or("");
}

std::int64_t number_in(const json::object &finding, std::string_view key)
{
	const json::value *value = finding.if_contains(key);
	const auto number = json::try_value_to<std::int64_t>(value ? *value : json::value());
	return number ? *number : 0;
}

std::string key_of(const json::object &finding)
{
	return text(text_in(finding, "indicator"), '|', text_in(finding, "observation_layer"), '|',
		    text_in(finding, "match_source"), '|', lower(text_in(finding, "source_group")));
}

json::object empty_finding(const Sighting &sighting, bool is_backfill)
{
	return {{"indicator", sighting.indicator},
		{"indicator_type", sighting.is_hostname ? "hostname" : "ip"},
		{"observation_layer", sighting.layer},
		{"match_source", is_backfill ? "backfill" : "stream"},
		{"source_group", sighting.group},
		{"first_seen", sighting.first_s},
		{"count", 0},
		{"enrichment_status", "not_requested"}};
}

void add_sample(json::object &finding, std::string_view key, const std::string &sample)
{
	json::array &samples =
		finding[key].is_array() ? finding[key].get_array() : finding[key].emplace_array();
	if (!sample.empty() && samples.size() < FindingTable::sample_limit_count &&
	    std::ranges::count(samples, json::value(sample)) == 0)
		samples.emplace_back(sample);
}

// The feeds are those that listed the indicator at the last sighting.
void set_hits(json::object &finding, const std::vector<FeedHit> &hits)
{
	json::array listed;
	std::optional<std::uint8_t> confidence;
	for (const FeedHit &hit :
	     std::span(hits).first(std::min(hits.size(), FindingTable::sample_limit_count))) {
		json::object each{{"feed", hit.feed},
				  {"severity", hit.severity},
				  {"entry", hit.entry},
				  {"tags", json::array()}};
		if (hit.confidence)
			each["confidence"] = *hit.confidence;
		listed.push_back(std::move(each));
		confidence = std::max(confidence, hit.confidence);
	}
	finding["feed_hits"] = std::move(listed);
	finding["severity"] =
		std::ranges::max(hits, {}, [](const FeedHit &hit) { return rank_of(hit.severity); }).severity;
	if (confidence)
		finding["confidence"] = *confidence;
}

bool passes(const json::object &finding, const api::ThreatQuery &query)
{
	for (const auto &[field, wanted] : query.fields)
		if (std::ranges::count(wanted, lower(text_in(finding, field))) == 0)
			return false;
	const json::value *hits = finding.if_contains("feed_hits");
	const auto is_wanted_feed = [&](const json::value &hit) {
		return hit.is_object() &&
		       std::ranges::count(query.feeds, text_in(hit.get_object(), "feed")) != 0;
	};
	return (query.feeds.empty() ||
		(hits && hits->is_array() && std::ranges::any_of(hits->get_array(), is_wanted_feed))) &&
	       number_in(finding, "last_seen") >= query.since_s &&
	       number_in(finding, "first_seen") <= query.until_s &&
	       !query.silences.covers(text_in(finding, "indicator"),
				      text_in(finding, "indicator_type") == "hostname");
}

} // namespace

std::size_t rank_of(std::string_view severity)
{
	return static_cast<std::size_t>(std::ranges::find(api::severities, severity) -
					api::severities.begin());
}

void FindingTable::add(const Sighting &sighting, const std::string &node_id)
{
	const bool is_backfill = !sighting.audit_link.empty();
	json::object fresh = empty_finding(sighting, is_backfill);
	const std::string key = key_of(fresh);
	if (!findings_.contains(key) && findings_.size() >= limit_count)
		findings_.erase(std::ranges::min_element(findings_, {}, [](const auto &each) {
			return std::pair(rank_of(text_in(each.second, "severity")),
					 number_in(each.second, "last_seen"));
		}));
	json::object &finding = findings_.try_emplace(key, std::move(fresh)).first->second;
	const auto count = static_cast<std::int64_t>(sighting.count), before = number_in(finding, "count");
	finding["count"] = is_backfill ? std::max(before, count)
				       : before + count; // Each backfill sees the same traffic.
	finding["first_seen"] = std::min(number_in(finding, "first_seen"), sighting.first_s);
	finding["last_seen"] = std::max(number_in(finding, "last_seen"), sighting.last_s);
	if (is_backfill) {
		finding["audited"] = finding["audited"] == true || sighting.is_audited;
		finding["reached"] = finding["reached"] == true || sighting.is_reached;
	}
	set_hits(finding, sighting.hits);
	add_sample(finding, "sample_node_ids", node_id);
	add_sample(finding, "sample_src_ips", sighting.client);
	add_sample(finding, "sample_workloads", sighting.workload);
	add_sample(finding, "audit_links", sighting.audit_link);
}

bool FindingTable::has_seen(const Sighting &sighting) const
{
	const auto found = findings_.find(key_of(empty_finding(sighting, false)));
	return found != findings_.end() && number_in(found->second, "first_seen") <= sighting.first_s + 1;
}

json::array FindingTable::items() const
{
	json::array all;
	for (const auto &[key, finding] : findings_)
		all.push_back(finding);
	return all;
}

void FindingTable::restore(const json::array &items)
{
	for (const json::value &item : items)
		if (item.is_object() && findings_.size() < limit_count &&
		    rank_of(text_in(item.get_object(), "severity")) < api::severities.size())
			findings_.emplace(key_of(item.get_object()), item.get_object());
}

json::array select(const json::array &findings, const api::ThreatQuery &query)
{
	std::vector<json::object> passing;
	for (const json::value &item : findings) {
		if (!item.is_object() || !passes(item.get_object(), query))
			continue;
		const bool is_alertable =
			rank_of(text_in(item.get_object(), "severity")) >= rank_of(query.threshold);
		if (is_alertable || !query.is_alertable_only)
			passing.emplace_back(item.get_object())["alertable"] = is_alertable;
	}
	std::ranges::sort(passing, {}, [](const json::object &each) {
		return std::tuple(-number_in(each, "last_seen"), -number_in(each, "count"),
				  text_in(each, "indicator"));
	});
	passing.resize(std::min<std::size_t>(passing.size(), query.limit));
	json::array selected(std::make_move_iterator(passing.begin()),
			     std::make_move_iterator(passing.end()));
	return selected;
}

} // namespace neuwerk::threats
