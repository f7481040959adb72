// Compares each side with the base by patience diff, and applies the changes of both.
#include "policy/merge/lines.h"

#include <algorithm>
#include <ranges>
#include <span>
#include <unordered_map>
#include <vector>

namespace neuwerk::policy {

namespace {

constexpr int diff_depth_limit = 8; // Below it, a range counts as one change.

using Lines = std::span<const std::string_view>;

struct Hunk {
	Lines removed, added; // `removed` is a range of the base, also if it is empty.
};
struct Anchor {
	std::size_t before, after;
};

std::vector<std::string_view> lines_of(std::string_view text)
{
	std::vector<std::string_view> lines;
	for (const auto part : text | std::views::split('\n')) {
		const std::string_view line(part);
		lines.push_back(line.substr(0, line.size() - (line.ends_with('\r') ? 1 : 0)));
	}
	return lines;
}

// Returns the longest sequence of lines that occur once in each text, and in the same order.
std::vector<Anchor> anchors_of(Lines before, Lines after)
{
	struct Seen {
		std::size_t before_count = 0, after_count = 0, place = 0;
	};
	std::unordered_map<std::string_view, Seen> seen;
	for (std::size_t place = 0; place < before.size(); place++) {
		Seen &line = seen[before[place]];
		line = {line.before_count + 1, 0, place};
	}
	for (const std::string_view line : after)
		seen[line].after_count++;
	constexpr std::size_t none = SIZE_MAX;
	std::vector<std::pair<Anchor, std::size_t>> links; // each with the link before it
	std::vector<std::size_t> ends;                     // of the best sequence of each length
	for (std::size_t place = 0; place < after.size(); place++) {
		const Seen &line = seen[after[place]];
		if (line.before_count != 1 || line.after_count != 1)
			continue;
		const auto end = std::ranges::lower_bound(
			ends, line.place, {}, [&](std::size_t link) { return links[link].first.before; });
		links.emplace_back(Anchor{line.place, place}, end == ends.begin() ? none : end[-1]);
		(end == ends.end() ? ends.emplace_back() : *end) = links.size() - 1;
	}
	std::vector<Anchor> anchors;
	for (std::size_t link = ends.empty() ? none : ends.back(); link != none; link = links[link].second)
		anchors.push_back(links[link].first);
	std::ranges::reverse(anchors);
	return anchors;
}

void add_hunks(Lines before, Lines after, int depth, std::vector<Hunk> &hunks)
{
	while (!before.empty() && !after.empty() && before.front() == after.front()) {
		before = before.subspan(1);
		after = after.subspan(1);
	}
	while (!before.empty() && !after.empty() && before.back() == after.back()) {
		before = before.first(before.size() - 1);
		after = after.first(after.size() - 1);
	}
	if (before.empty() && after.empty())
		return;
	std::vector<Anchor> anchors =
		depth < diff_depth_limit ? anchors_of(before, after) : std::vector<Anchor>();
	if (anchors.empty())
		return hunks.push_back({before, after});
	anchors.push_back({before.size(), after.size()});
	for (Anchor from{0, 0}; const Anchor &to : anchors) {
		add_hunks(before.subspan(from.before, to.before - from.before),
			  after.subspan(from.after, to.after - from.after), depth + 1, hunks);
		from = {to.before + 1, to.after + 1};
	}
}

// A hunk that changes the number of lines may be an edit with an insertion or a deletion before or after it.
enum class Split : std::uint8_t { none, extra_first, extra_last };

std::vector<Hunk> split_hunks(const std::vector<Hunk> &hunks, Split split)
{
	std::vector<Hunk> parts;
	for (const auto &[removed, added] : hunks) {
		const std::size_t edited = std::min(removed.size(), added.size());
		if (split == Split::none || edited == 0 || removed.size() == added.size()) {
			parts.push_back({removed, added});
			continue;
		}
		const auto cut_of = [&](Lines lines) {
			return split == Split::extra_last ? edited : lines.size() - edited;
		};
		parts.push_back({removed.first(cut_of(removed)), added.first(cut_of(added))});
		parts.push_back({removed.subspan(cut_of(removed)), added.subspan(cut_of(added))});
	}
	return parts;
}

std::string with_hunks(Lines base, std::vector<Hunk> hunks, const std::vector<Hunk> &later,
		       std::string_view line_break)
{
	const auto range_of = [&](const Hunk &hunk) {
		return std::pair(static_cast<std::size_t>(hunk.removed.data() - base.data()),
				 hunk.removed.size());
	};
	hunks.insert(hunks.end(), later.begin(), later.end());
	std::ranges::stable_sort(hunks, {}, range_of);
	std::string text;
	const auto append = [&](Lines lines) {
		for (const std::string_view line : lines)
			(text += line) += line_break;
	};
	std::size_t done = 0;
	for (const Hunk *previous = nullptr; const Hunk &hunk : hunks) {
		const auto [first, count] = range_of(hunk);
		const bool is_repeated = previous && range_of(*previous) == range_of(hunk) &&
					 std::ranges::equal(previous->added, hunk.added);
		if (first < done || is_repeated)
			continue;
		append(base.subspan(done, first - done));
		append(hunk.added);
		done = first + count;
		previous = &hunk;
	}
	append(base.subspan(done));
	text.resize(text.size() - std::min(text.size(), line_break.size()));
	return text;
}

} // namespace

MergedLines merge_lines(const ThreeWay<std::string_view> &texts,
			const std::function<bool(const std::string &)> &accepts)
{
	const auto lines = texts.transform(lines_of);
	ThreeWay<std::vector<Hunk>> hunks;
	for (const Side side : edited_sides)
		add_hunks(lines.base, lines[side], 0, hunks[side]);
	const std::string_view line_break = texts.mine.contains("\r\n") ? "\r\n" : "\n";
	std::vector<std::string> refused;
	for (const Split split : {Split::none, Split::extra_first, Split::extra_last})
		for (const Side side : edited_sides) {
			std::string text = with_hunks(lines.base, split_hunks(hunks[side], split),
						      split_hunks(hunks[opposite(side)], split), line_break);
			if (std::ranges::contains(refused, text))
				continue;
			if (accepts(text))
				return {std::move(text), true};
			refused.push_back(std::move(text));
		}
	return {std::move(refused.front()), false};
}

} // namespace neuwerk::policy
