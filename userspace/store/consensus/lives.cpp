// Keeps a member's start history and its records of peers, and compares the two.
#include "store/consensus/lives.h"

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

void Lives::begin(std::uint64_t mark)
{
	lives_.push_back({newest().number + 1, mark});
	if (lives_.size() > limit_count)
		lives_.pop_front();
}

Life Lives::newest() const
{
	return lives_.empty() ? Life{} : lives_.back();
}

bool Lives::knows(const Life &life) const
{
	if (life.number > newest().number)
		return false;
	if (lives_.empty() || life.number < lives_.front().number)
		return true;
	return lives_[life.number - lives_.front().number] == life;
}

std::string Lives::encode() const
{
	std::string bytes(start_history_title);
	for (const Life &life : lives_)
		bytes += text(life.number, ' ', life.mark, '\n');
	return bytes;
}

Result<Lives> Lives::decode(std::string_view bytes)
{
	const auto table = read_table(bytes, start_history_title, 2);
	if (!table)
		return tl::unexpected(table.error());
	Lives lives;
	for (const auto &row : *table) {
		const Life life{row[0], row[1]};
		if (life.number == 0 || (!lives.lives_.empty() && life.number != lives.newest().number + 1))
			return fail(ErrorKind::corrupt,
				    text("life ", life.number, " does not follow ", lives.newest().number));
		lives.lives_.push_back(life);
	}
	while (lives.lives_.size() > limit_count)
		lives.lives_.pop_front();
	return lives;
}

Remembered Memories::of(NodeId node) const
{
	const auto found = memories_.find(node);
	return found == memories_.end() ? Remembered{} : found->second;
}

bool Memories::follow(NodeId node, const Standing &told)
{
	if (told.life.number == 0 || told.has_forgotten)
		return false;
	const auto found = memories_.find(node);
	if (found == memories_.end() && memories_.size() >= limit_count)
		return false;
	Remembered &memory = found == memories_.end() ? memories_[node] : found->second;
	if (memory.life == told.life) {
		memory.term = std::max(memory.term, told.term);
		memory.commit = std::max(memory.commit, told.commit);
		return false;
	}
	// A new start replaces the record even with lower values, because all voters have agreed on them.
	memory = {told.life, told.term, told.commit};
	return true;
}

void Memories::keep_only(const std::function<bool(NodeId)> &is_member)
{
	std::erase_if(memories_, [&](const auto &each) { return !is_member(each.first); });
}

std::string Memories::encode() const
{
	std::string bytes(peer_states_title);
	for (const auto &[node, memory] : memories_)
		bytes += text(node, ' ', memory.life.number, ' ', memory.life.mark, ' ', memory.term, ' ',
			      memory.commit, '\n');
	return bytes;
}

Result<Memories> Memories::decode(std::string_view bytes)
{
	const auto table = read_table(bytes, peer_states_title, 5);
	if (!table)
		return tl::unexpected(table.error());
	Memories memories;
	for (const auto &row : *table)
		if (memories.memories_.size() < limit_count)
			memories.memories_[row[0]] = {{row[1], row[2]}, row[3], row[4]};
	return memories;
}

std::optional<std::string> has_forgotten(const Lives &lives, const Standing &own,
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
