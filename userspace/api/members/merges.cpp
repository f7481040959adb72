// Merges audit findings and telemetry. telemetry/findings/ defines their types.
#include "api/members/merges.h"

#include "base/text.h"
#include "telemetry/findings/finding.h"

#include <boost/json.hpp>

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

class Findings final : public Merge {
public:
	explicit Findings(std::uint32_t limit_count) : limit_count_(limit_count) {}

	Result<> add(const json::array &items) override
	{
		std::vector<observe::Finding> read;
		for (const json::value &item : items) {
			auto finding = NW_TRY(observe::finding_of_json(json::serialize(item)));
			read.push_back(std::move(finding));
		}
		for (observe::Finding &finding : read) {
			const auto [place, is_new] =
				findings_.try_emplace(observe::dedup_key(finding), finding);
			if (!is_new)
				observe::merge(place->second, finding);
		}
		return {};
	}
	[[nodiscard]] std::string items() const override
	{
		std::vector<observe::Finding> sorted;
		for (const auto &[key, finding] : findings_)
			sorted.push_back(finding);
		std::ranges::stable_sort(sorted, [](const observe::Finding &a, const observe::Finding &b) {
			return std::pair(a.last_seen_s, a.count) > std::pair(b.last_seen_s, b.count);
		});
		if (sorted.size() > limit_count_)
			sorted.resize(limit_count_);
		return observe::to_json(sorted);
	}

private:
	const std::uint32_t limit_count_;
	std::map<std::string, observe::Finding> findings_; // by dedup key, which also breaks ties
};

class Telemetry final : public Merge {
public:
	Result<> add(const json::array &items) override
	{
		std::vector<observe::GroupHits> read;
		try {
			for (const json::value &item : items)
				read.push_back({json::value_to<std::string>(item.at("source_group_id")),
						item.at("current_24h_hits").to_number<std::uint64_t>(),
						item.at("previous_24h_hits").to_number<std::uint64_t>()});
		} catch (const std::exception &exception) {
			return fail(ErrorKind::corrupt,
				    text("item ", read.size(), ": not hits of a group: ", exception.what()));
		}
		for (const observe::GroupHits &hits : read) {
			observe::GroupHits &sum =
				groups_.try_emplace(hits.group, observe::GroupHits{hits.group, 0, 0})
					.first->second;
			sum.current_24h += hits.current_24h;
			sum.previous_24h += hits.previous_24h;
		}
		return {};
	}
	[[nodiscard]] std::string items() const override
	{
		std::vector<observe::GroupHits> sorted;
		for (const auto &[group, hits] : groups_)
			sorted.push_back(hits);
		std::ranges::stable_sort(sorted, [](const auto &a, const auto &b) {
			return std::pair(a.current_24h, a.previous_24h) >
			       std::pair(b.current_24h, b.previous_24h);
		});
		return observe::to_json(sorted);
	}

private:
	std::map<std::string, observe::GroupHits> groups_;
};

} // namespace

std::unique_ptr<Merge> merge_findings(std::uint32_t limit_count)
{
	return std::make_unique<Findings>(limit_count);
}

std::unique_ptr<Merge> merge_telemetry()
{
	return std::make_unique<Telemetry>();
}

} // namespace neuwerk::api
