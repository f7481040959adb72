// Replays one period of the history in short steps, and says which parts of it were not seen.
#pragma once

#include "features/replay/tally.h"
#include "telemetry/history/digest.h"

namespace neuwerk::replay {

inline constexpr std::size_t resumed_node_limit_count = 64;    // Their tokens must fit in one query string.
inline constexpr std::size_t own_digest_limit_bytes = 8 << 20; // It bounds the evaluations of one step.
inline constexpr std::size_t replay_gap_limit_count = 20;      // sentences in one response

// What a step reads.
struct Histories {
	// Calls its argument with the database of this node. It is empty if this node forwards no traffic.
	std::function<Result<>(const std::function<Result<>(history::Database &)> &)> read_own;
	// Passes the digest of each other node for that query string, and returns the coverage as
	// api::visit_peer_items() does.
	std::function<Result<boost::json::object>(
		const std::string &query, const std::function<void(const boost::json::value &)> &take)>
		ask_others;
};

// For one thread at a time.
class Run {
public:
	// The period is given in Unix seconds, and includes both. `words` describe it, as in "In the last 7
	// days".
	Run(Side base, Side draft, std::int64_t since_s, std::int64_t until_s, std::string words,
	    NamesAt names_at = {});

	// Reads each node for at most history::search_time.
	void step(const Histories &histories, const Clock &clock);
	[[nodiscard]] bool is_finished() const
	{
		return !own_resume_ && !others_resume_;
	}
	// Describes the records so far, so it is also the result of a cancelled replay.
	[[nodiscard]] boost::json::object report() const;

private:
	struct Node {
		std::string name; // empty: this node
		std::int64_t earliest_ms = INT64_MAX;
		bool is_finished = false, has_older = false;
	};

	void add(const history::Digest &digest);
	void read_own(const Histories &histories, const Clock &clock);
	void read_others(const Histories &histories);
	[[nodiscard]] std::vector<std::string> gaps() const;

	const Evaluator evaluator_;
	const std::int64_t since_s_, until_s_;
	const std::string words_;
	Tally tally_;
	std::optional<std::string> own_resume_ = "", others_resume_ = ""; // nullopt: finished
	std::map<std::string, Node> nodes_;                               // by reader
	std::set<std::string> faults_;
};

} // namespace neuwerk::replay
