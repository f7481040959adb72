// Collects the answers of data planes to history queries, at a control plane or a relay.
#pragma once

#include "cluster/distribution/observation_table.h"

namespace neuwerk::distribution {

class QueryTable {
public:
	static constexpr std::size_t limit_count = 8; // The oldest query makes room.
	static constexpr std::size_t target_limit_bytes = 4096,
				     answers_limit_bytes = 16 << 20; // of one query
	static constexpr Duration timeout = std::chrono::seconds(3);

	// Returns false if the query is invalid or already open.
	[[nodiscard]] bool open(const v1::HistoryQuery &query, Instant now);
	void add(v1::Observations answer);
	// Without an id, it takes an answer to any query.
	[[nodiscard]] std::optional<v1::Observations> take(std::optional<std::uint64_t> id);

private:
	struct Query {
		Instant opened;
		std::size_t bytes = 0;
		std::map<std::string, v1::Observations> answers = {}; // by node
	};
	std::map<std::uint64_t, Query> queries_;
};

} // namespace neuwerk::distribution
