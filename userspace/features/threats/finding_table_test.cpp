// Tests how sightings are merged, bounded and filtered.
#include "features/threats/finding_table.h"

#include "base/text.h"

#include <doctest/doctest.h>

namespace neuwerk::threats {

namespace {

Sighting query_for(std::string name, std::string severity, std::int64_t time_s,
		   std::string client = "10.0.0.2")
{
	return {std::move(name),
		true,
		"dns",
		"apps",
		std::move(client),
		"",
		{{"intel", std::move(severity), "entry", {}}},
		time_s,
		time_s,
		1};
}

std::string indicators(const FindingTable &table, const api::ThreatQuery &query)
{
	std::string all;
	for (const boost::json::value &finding : select(table.items(), query))
		all += text(finding.at("indicator").as_string().c_str(), ' ');
	return all;
}

} // namespace

TEST_CASE("sightings of one indicator become one finding with a bounded list of clients")
{
	FindingTable table;
	for (int number = 1; number <= 20; number++)
		table.add(query_for("bad.example", "high", number, text("10.0.0.", number)), "node");
	REQUIRE(table.size() == 1);
	const boost::json::value finding = table.items()[0];
	CHECK(finding.at("count") == 20);
	CHECK(finding.at("first_seen") == 1);
	CHECK(finding.at("last_seen") == 20);
	CHECK(finding.at("sample_src_ips").as_array().size() == FindingTable::sample_limit_count);
}

TEST_CASE("a finding of format 1 with audited and reached is written and read as it was stored")
{
	const boost::json::array stored = boost::json::parse(R"([{"indicator": "bad.example",
		"indicator_type": "hostname", "observation_layer": "dns", "match_source": "backfill",
		"source_group": "apps", "first_seen": 7, "last_seen": 7, "count": 1, "severity": "high",
		"enrichment_status": "not_requested", "audited": true, "reached": true, "audit_links": ["key"],
		"feed_hits": [{"feed": "intel", "severity": "high", "entry": "entry", "tags": []}],
		"sample_node_ids": ["node"], "sample_src_ips": ["10.0.0.2"], "sample_workloads": []}])")
						  .as_array();
	Sighting sighting = query_for("bad.example", "high", 7);
	sighting.audit_link = "key";
	FindingTable restored, written;
	restored.restore(stored);
	restored.add(sighting, "node");
	CHECK(restored.items() == stored);
	sighting.is_audited = sighting.is_reached = true;
	written.add(sighting, "node");
	CHECK(written.items() == stored);
}

TEST_CASE("a flood of minor findings does not displace a critical one")
{
	FindingTable table;
	table.add(query_for("c2.example", "critical", 1), "node");
	for (std::size_t number = 0; number < FindingTable::limit_count + 10; number++)
		table.add(query_for(text(number, ".ads.example"), "low", 2), "node");
	CHECK(table.size() == FindingTable::limit_count);
	CHECK(indicators(table, {.is_alertable_only = true}) == "c2.example ");
}

TEST_CASE("a query filters by time, feed, field and silence")
{
	FindingTable table;
	table.add(query_for("a.example", "low", 10), "node");
	table.add(query_for("b.example", "high", 20), "node");
	CHECK(indicators(table, {}) == "b.example a.example ");
	CHECK(indicators(table, {.since_s = 11}) == "b.example ");
	CHECK(indicators(table, {.until_s = 19}) == "a.example ");
	CHECK(indicators(table, {.feeds = {"other"}}).empty());
	CHECK(indicators(table, {.fields = {{"severity", {"low"}}}}) == "a.example ");
	CHECK(indicators(table, {.silences = api::Silences(
					 R"({"items":[{"kind":"hostname_regex","value":"^b"}]})")}) ==
	      "a.example ");
}

} // namespace neuwerk::threats
