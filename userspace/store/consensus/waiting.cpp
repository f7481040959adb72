// Answers to those who wait.
#include "store/consensus/waiting.h"

#include <algorithm>
#include <utility>

namespace neuwerk::consensus {

bool Waiting::answer(std::uint32_t number, const Result<Index> &outcome)
{
	const auto found = commands_.find(number);
	if (found == commands_.end())
		return false;
	const Done done = std::move(found->second.done);
	commands_.erase(found);
	done(outcome);
	return true;
}

void Waiting::add_read(const std::string &context, Done done, Time until)
{
	ReadWaiting &read = reads_[context];
	read.done.push_back(std::move(done));
	read.until = until;
}

void Waiting::tell_read(const std::string &context, Index index)
{
	if (const auto found = reads_.find(context); found != reads_.end())
		found->second.index = index;
}

template <typename Predicate>
void Waiting::finish_reads(const Predicate &is_finished, const Result<Index> &outcome)
{
	for (auto read = reads_.begin(); read != reads_.end();) {
		if (!read->second.index || !is_finished(*read->second.index)) {
			++read;
			continue;
		}
		const auto done = std::move(read->second.done);
		read = reads_.erase(read);
		for (const Done &each : done)
			each(outcome);
	}
}

void Waiting::answer_reads(Index applied)
{
	finish_reads([applied](Index index) { return index <= applied; }, applied);
}

void Waiting::fail_reads_after(Index last, const Error &error)
{
	finish_reads([last](Index index) { return index > last; }, std::unexpected(error));
}

std::vector<std::string> Waiting::unanswered() const
{
	std::vector<std::string> contexts;
	for (const auto &[context, read] : reads_)
		if (!read.index)
			contexts.push_back(context);
	return contexts;
}

void Waiting::expire(Time now, const Error &error)
{
	std::vector<Done> late;
	const auto waits = [this, now](Time until) { return std::min(until, limit_) > now; };
	for (auto command = commands_.begin(); command != commands_.end();) {
		if (waits(command->second.until)) {
			++command;
			continue;
		}
		late.push_back(std::move(command->second.done));
		command = commands_.erase(command);
	}
	for (auto read = reads_.begin(); read != reads_.end();) {
		if (waits(read->second.until)) {
			++read;
			continue;
		}
		for (Done &done : read->second.done)
			late.push_back(std::move(done));
		read = reads_.erase(read);
	}
	for (const Done &done : late)
		done(std::unexpected(error));
}

void Waiting::end_earlier_terms(const Error &error)
{
	if (earliest_term_ == term_)
		return;
	earliest_term_ = term_;
	std::vector<Done> lost;
	for (auto command = commands_.begin(); command != commands_.end();) {
		if (command->second.term == term_) {
			++command;
			continue;
		}
		lost.push_back(std::move(command->second.done));
		command = commands_.erase(command);
	}
	for (const Done &done : lost)
		done(std::unexpected(error));
}

} // namespace neuwerk::consensus
