// Who waits for the outcome of a command or for a read, and until when.
#pragma once

#include "store/consensus/driver.h"

#include <chrono>
#include <map>
#include <unordered_map>

namespace neuwerk::consensus {

// Not thread-safe: the engine's thread owns it. Bounded by Limits::queue_commands.
class Waiting {
public:
	using Time = std::chrono::steady_clock::time_point;

	void add(std::uint32_t number, Done done, Time until)
	{
		commands_.emplace(number, Command{std::move(done), until, term_});
	}
	// False: nobody waits for it (any more).
	bool answer(std::uint32_t number, const Result<Index> &outcome);

	// A read waits for its index, which a later on_read() tells, then until that is applied.
	void add_read(const std::string &context, Done done, Time until);
	void tell_read(const std::string &context, Index index);
	// Answers reads whose index is applied.
	void answer_reads(Index applied);
	// Fails the reads that wait for an index above `last`.
	void fail_reads_after(Index last, const Error &error);
	// Contexts that have no index yet, for asking again.
	[[nodiscard]] std::vector<std::string> unanswered() const;

	// Everybody whose time is over gets `error`; a Time::max() ends everybody's.
	void expire(Time now, const Error &error);
	// While nobody leads: nobody waits beyond it, however much time there was. Time::max(): they do.
	void limit(Time until)
	{
		limit_ = until;
	}
	// Commands are from here on given to the leader of this term.
	void begin_term(Term term)
	{
		term_ = term;
	}
	// This node has applied the first entry of the term: what earlier leaders were given and nobody has
	// heard of is in no log that counts.
	void end_earlier_terms(const Error &error);
	[[nodiscard]] std::size_t count() const
	{
		return commands_.size() + reads_.size();
	}

private:
	struct Command {
		Done done;
		Time until;
		Term term;
	};
	struct ReadWaiting {
		std::vector<Done> done;
		std::optional<Index> index;
		Time until;
	};
	template <typename Predicate>
	void finish_reads(const Predicate &is_finished, const Result<Index> &outcome);

	std::unordered_map<std::uint32_t, Command> commands_;
	std::map<std::string, ReadWaiting> reads_;
	Time limit_ = Time::max();
	Term term_ = 0, earliest_term_ = 0; // of the commands; earlier ones have ended
};

} // namespace neuwerk::consensus
