// Merges the threat findings that have the same indicator, layer, source and group.
#include "api/members/merges.h"

#include "api/handling/handling.h"
#include "base/text.h"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <map>
#include <utility>
#include <vector>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

constexpr std::array<std::string_view, 4> severities{"low", "medium", "high", "critical"};

constexpr std::size_t source_sample_count = 8; // with this many, further nodes add no samples

std::string_view view(const json::value &text)
{
	const json::string &string = text.as_string();
	return {string.data(), string.size()};
}

std::string key_of(const json::object &finding)
{
	return text(view(finding.at("indicator_type")), '|', view(finding.at("indicator")), '|',
		    view(finding.at("observation_layer")), '|', view(finding.at("match_source")), '|',
		    lower(view(finding.at("source_group"))));
}

std::int64_t number(const json::object &finding, std::string_view key)
{
	return finding.at(key).to_number<std::int64_t>();
}

std::ptrdiff_t severity_of(const json::object &finding)
{
	return std::ranges::find(severities, view(finding.at("severity"))) - severities.begin();
}

void unite(json::object &into, const json::object &from, std::string_view key)
{
	json::array &list = into.at(key).as_array();
	for (const json::value &item : from.at(key).as_array())
		if (std::ranges::find(list, item) == list.end())
			list.push_back(item);
}

void merge(json::object &into, const json::object &from)
{
	into["count"] = number(into, "count") + number(from, "count");
	into["first_seen"] = std::min(number(into, "first_seen"), number(from, "first_seen"));
	into["last_seen"] = std::max(number(into, "last_seen"), number(from, "last_seen"));
	into["alertable"] = into.at("alertable").as_bool() || from.at("alertable").as_bool();
	for (const std::string_view key : {"audited", "reached"})
		if (const json::value *flag = from.if_contains(key))
			into[key] = into[key] == true || *flag == true;
	if (severity_of(from) > severity_of(into))
		into["severity"] = from.at("severity");
	if (const json::value *confidence = from.if_contains("confidence"))
		if (!into.contains("confidence") || confidence->to_number<int>() > number(into, "confidence"))
			into["confidence"] = *confidence;
	for (const std::string_view key : {"feed_hits", "sample_node_ids", "audit_links"})
		unite(into, from, key);
	for (const std::string_view key : {"sample_src_ips", "sample_workloads"})
		if (into.contains(key) && from.contains(key) &&
		    into.at(key).as_array().size() < source_sample_count)
			unite(into, from, key);
}

class Threats final : public Merge {
public:
	explicit Threats(std::uint32_t limit_count) : limit_count_(limit_count) {}

	Result<> add(const json::array &items) override
	{
		try {
			auto merged = findings_; // a copy, so that an invalid item changes nothing
			for (const json::value &item : items) {
				const json::object &finding = item.as_object();
				const auto [place, is_new] = merged.try_emplace(key_of(finding), finding);
				if (is_new)
					check(finding);
				else
					merge(place->second, finding);
			}
			findings_ = std::move(merged);
		} catch (const std::exception &exception) {
			return fail(ErrorKind::corrupt, text("not threat findings: ", exception.what()));
		}
		return {};
	}
	[[nodiscard]] std::string items() const override
	{
		std::vector<const json::object *> sorted;
		for (const auto &[key, finding] : findings_)
			sorted.push_back(&finding);
		std::ranges::stable_sort(sorted, [](const json::object *a, const json::object *b) {
			const auto newer = std::pair(-number(*a, "last_seen"), -number(*a, "count"));
			const auto older = std::pair(-number(*b, "last_seen"), -number(*b, "count"));
			return newer != older ? newer < older
					      : view(a->at("indicator")) < view(b->at("indicator"));
		});
		json::array out;
		for (const json::object *finding : sorted)
			if (out.size() < limit_count_)
				out.push_back(*finding);
		return json::serialize(out);
	}

private:
	// Throws if merge() or items() would, so that every kept finding has the fields that they read.
	static void check(const json::object &finding)
	{
		json::object twice = finding;
		merge(twice, finding);
	}

	const std::uint32_t limit_count_;
	std::map<std::string, json::object> findings_; // by key
};

} // namespace

std::unique_ptr<Merge> merge_threats(std::uint32_t limit_count)
{
	return std::make_unique<Threats>(limit_count);
}

} // namespace neuwerk::api
