// Sums the records of a client into a timeline, rankings of destinations, and the pods at its address.
#pragma once

#include "telemetry/history/search.h"

namespace neuwerk::history {

class Summary {
public:
	static constexpr std::int64_t step_limit_count = 96;
	static constexpr std::size_t workload_limit_count = 500;
	static constexpr std::size_t counted_limit_count = 20'000, listed_limit_count = 100; // destinations

	Summary(std::int64_t since_ms, std::int64_t until_ms);
	[[nodiscard]] Result<> add(Database &database, const Filter &filter, const Clock &clock);
	void add(const boost::json::value &other); // a result of finish(); throws if it is malformed
	[[nodiscard]] boost::json::object finish() const;

private:
	// name, service, is_inbound, verdict and the source of the name, which is empty for an address
	using Destination = std::tuple<std::string, std::string, bool, Verdict, std::string>;
	struct Use {
		Amounts amounts;
		std::int64_t last_ms = 0;
	};
	struct Step {
		std::array<std::int64_t, verdict_names.size()> counts{};
		std::int64_t bytes = 0;
	};
	void count(const Record &record);
	void note_workload(const std::string &name, std::int64_t first_ms, std::int64_t last_ms);
	[[nodiscard]] boost::json::array workloads() const;
	void count(const Destination &destination, const Use &use);
	void add_ranking(std::size_t list, boost::json::object &body) const;

	std::int64_t step_s_;
	std::map<std::string, std::pair<std::int64_t, std::int64_t>> workloads_; // their first and last times
	std::map<std::int64_t, Step> steps_;
	std::map<Destination, Use> destinations_;
	bool is_truncated_ = false;
	std::array<bool, 2> is_cut_{}; // whether another node has cut its destinations, and its denials
};

} // namespace neuwerk::history
