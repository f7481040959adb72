// Keeps a member's start history and its records of peers, and compares the two.
#include "store/consensus/start_history.h"

#include "base/text.h"

#include <algorithm>
#include <charconv>

namespace neuwerk::consensus {

namespace {

constexpr std::string_view start_history_title = "lives 1\n", peer_states_title = "memories 1\n";

// Parses lines of `columns` numbers, below a title line with a name and a version.
Result<std::vector<std::vector<std::uint64_t>>> read_table(std::string_view bytes, std::string_view title,
							   std::size_t columns)
{
	const auto malformed = [](std::size_t line) {
		return fail(ErrorKind::corrupt, text("line ", line, " is not what was written there"));
	};
	if (!bytes.starts_with(title))
		return malformed(1);
	bytes.remove_prefix(title.size());
	std::vector<std::vector<std::uint64_t>> table;
	while (!bytes.empty()) {
		std::vector<std::uint64_t> row;
		for (std::size_t i = 0; i < columns; i++) {
			std::uint64_t number = 0;
			const auto [end, error] = std::from_chars(bytes.begin(), bytes.end(), number);
			const char separator = i + 1 == columns ? '\n' : ' ';
			if (error != std::errc{} || end == bytes.end() || *end != separator)
				return malformed(table.size() + 2);
			bytes.remove_prefix(static_cast<std::size_t>(end + 1 - bytes.begin()));
			row.push_back(number);
		}
		table.push_back(std::move(row));
	}
	return table;
}

} // namespace

void StartHistory::begin(std::uint64_t mark)
{
	start_history_.push_back({newest().number + 1, mark});
	if (start_history_.size() > limit_count)
		start_history_.pop_front();
}

StartId StartHistory::newest() const
{
	return start_history_.empty() ? StartId{} : start_history_.back();
}

bool StartHistory::knows(const StartId &life) const
{
	if (life.number > newest().number)
		return false;
	if (start_history_.empty() || life.number < start_history_.front().number)
		return true;
	return start_history_[life.number - start_history_.front().number] == life;
}

std::string StartHistory::encode() const
{
	std::string bytes(start_history_title);
	for (const StartId &life : start_history_)
		bytes += text(life.number, ' ', life.mark, '\n');
	return bytes;
}

Result<StartHistory> StartHistory::decode(std::string_view bytes)
{
	const auto table = NW_TRY(read_table(bytes, start_history_title, 2));
	StartHistory lives;
	for (const auto &row : table) {
		const StartId life{row[0], row[1]};
		if (life.number == 0 ||
		    (!lives.start_history_.empty() && life.number != lives.newest().number + 1))
			return fail(ErrorKind::corrupt,
				    text("life ", life.number, " does not follow ", lives.newest().number));
		lives.start_history_.push_back(life);
	}
	while (lives.start_history_.size() > limit_count)
		lives.start_history_.pop_front();
	return lives;
}

Remembered PeerStates::of(NodeId node) const
{
	const auto found = peer_states_.find(node);
	return found == peer_states_.end() ? Remembered{} : found->second;
}

bool PeerStates::follow(NodeId node, const Standing &told)
{
	if (told.life.number == 0 || told.has_forgotten)
		return false;
	const auto found = peer_states_.find(node);
	if (found == peer_states_.end() && peer_states_.size() >= limit_count)
		return false;
	Remembered &memory = found == peer_states_.end() ? peer_states_[node] : found->second;
	if (memory.life == told.life) {
		memory.term = std::max(memory.term, told.term);
		memory.commit = std::max(memory.commit, told.commit);
		return false;
	}
	// A new start replaces the record even with lower values, because all voters have agreed on them.
	memory = {told.life, told.term, told.commit};
	return true;
}

void PeerStates::keep_only(const std::function<bool(NodeId)> &is_member)
{
	std::erase_if(peer_states_, [&](const auto &each) { return !is_member(each.first); });
}

std::string PeerStates::encode() const
{
	std::string bytes(peer_states_title);
	for (const auto &[node, memory] : peer_states_)
		bytes += text(node, ' ', memory.life.number, ' ', memory.life.mark, ' ', memory.term, ' ',
			      memory.commit, '\n');
	return bytes;
}

Result<PeerStates> PeerStates::decode(std::string_view bytes)
{
	const auto table = NW_TRY(read_table(bytes, peer_states_title, 5));
	PeerStates peer_states;
	for (const auto &row : table)
		if (peer_states.peer_states_.size() < limit_count)
			peer_states.peer_states_[row[0]] = {{row[1], row[2]}, row[3], row[4]};
	return peer_states;
}

std::optional<std::string> has_forgotten(const StartHistory &lives, const Standing &own,
					 const Remembered &remembered)
{
	if (remembered.life.number == 0)
		return std::nullopt;
	if (!lives.knows(remembered.life))
		return text("start ", remembered.life.number,
			    " of it is remembered, which its disk knows nothing of");
	if (remembered.commit > own.last_index)
		return text("it had agreed on entry ", remembered.commit, ", and its log ends with ",
			    own.last_index);
	if (remembered.term > own.term)
		return text("it was in term ", remembered.term, ", and its log says ", own.term);
	return std::nullopt;
}

} // namespace neuwerk::consensus
