// Hashes parts and lists, and searches the lines of a part.
#include "policy/sets/lists/lists.h"

#include "base/crc32c.h"
#include "base/text.h"
#include "base/crypto/crypto.h"

#include <algorithm>

namespace neuwerk::sets {

namespace {

std::string_view take_until(std::string_view &rest, char separator)
{
	const std::string_view first = rest.substr(0, rest.find(separator));
	rest.remove_prefix(std::min(first.size() + 1, rest.size()));
	return first;
}

} // namespace

Part::Part(std::string text)
{
	if (text.empty())
		return;
	std::string digest = crypto::sha256(text);
	content_ = std::make_shared<const Content>(Content{std::move(text), std::move(digest)});
}

Part Part::of_lines(std::vector<std::string_view> lines)
{
	std::ranges::sort(lines);
	lines.erase(std::ranges::unique(lines).begin(), lines.end());
	std::string joined;
	for (const std::string_view line : lines)
		joined.append(line).push_back('\n');
	joined.shrink_to_fit();
	return Part(std::move(joined));
}

std::vector<std::string_view> Part::lines() const
{
	return lines_of(text());
}

std::vector<std::string_view> lines_of(std::string_view text)
{
	std::vector<std::string_view> all;
	while (!text.empty())
		all.push_back(take_until(text, '\n'));
	return all;
}

List::List(Parts all) : parts(std::move(all))
{
	std::string digests;
	for (const Part &part : parts)
		digests.append(1, static_cast<char>(part.digest().size())).append(part.digest());
	digest = crypto::sha256(digests);
}

// A tab and a line feed sort before every character of a key, so the lines are in the order of their keys.
std::vector<std::string_view> List::find(std::string_view key) const
{
	const std::string_view all = parts.at(bucket_of(key)).text();
	std::size_t first = 0;
	for (std::size_t end = all.size(); first < end;) {
		const std::size_t middle = first + (end - first) / 2;
		const std::size_t start = middle == 0 ? 0 : all.rfind('\n', middle - 1) + 1;
		const std::string_view line = all.substr(start, all.find('\n', start) - start);
		if (line < key)
			first = start + line.size() + 1;
		else
			end = start;
	}
	std::vector<std::string_view> found;
	for (std::string_view rest = all.substr(std::min(first, all.size())); !rest.empty();) {
		const std::string_view line = take_until(rest, '\n');
		if (line.substr(0, line.find('\t')) != key)
			break;
		found.push_back(line);
	}
	return found;
}

std::size_t bucket_of(std::string_view key)
{
	return crc32c(key) % bucket_count;
}

std::string_view take_field(std::string_view &line)
{
	return take_until(line, '\t');
}

std::string digest_of(const Lists &lists)
{
	std::string all;
	for (const auto &[name, list] : lists)
		all += text(name.size(), ':', name, list->digest);
	return crypto::sha256(all);
}

} // namespace neuwerk::sets
