// Builds and searches a hash table of entries: the bucket count, the bucket offsets, and then the records.
//
// A record is a value, a length byte and the entry. A plain entry is stored under its domain, and a search
// visits the bucket of each suffix of the name. An entry with a wildcard inside is stored under its literal
// head and tail. The bucket of its domain then has a record without text, whose value holds their lengths.
#include "policy/hosts/hosts.h"

#include <algorithm>
#include <cstring>
#include <set>

namespace neuwerk::hosts {

namespace {

constexpr std::size_t number_bytes = sizeof(std::uint32_t), record_head_bytes = number_bytes + 1;

// FNV-1a. Another release of the poller must compute the same value.
std::uint32_t hash_of(std::string_view head, std::string_view tail)
{
	std::uint32_t hash = 2166136261U;
	for (const std::string_view part : {head, tail})
		for (const char byte : part)
			hash = (hash ^ static_cast<std::uint8_t>(byte)) * 16777619U;
	return hash;
}

std::uint32_t number_at(std::string_view bytes, std::size_t position)
{
	std::uint32_t number = 0;
	if (position < bytes.size() / number_bytes)
		std::memcpy(&number, bytes.data() + position * number_bytes, number_bytes);
	return number;
}

void for_each_record(std::string_view index, std::uint32_t hash, const auto &visit)
{
	const std::size_t bucket = hash % std::max(number_at(index, 0), 1U);
	const std::size_t begin = number_at(index, bucket + 1), end = number_at(index, bucket + 2);
	if (begin > end || end > index.size())
		return;
	for (std::string_view rest = index.substr(begin, end - begin); rest.size() >= record_head_bytes;) {
		const std::string_view text =
			rest.substr(record_head_bytes, static_cast<std::uint8_t>(rest[number_bytes]));
		visit(Entry{text, number_at(rest, 0)});
		rest.remove_prefix(record_head_bytes + text.size());
	}
}

using Records = std::vector<std::pair<std::uint32_t, Entry>>; // with their hashes

Records records_of(std::span<const Entry> entries)
{
	Records records;
	records.reserve(entries.size());
	std::set<std::pair<std::string_view, std::uint32_t>> shapes;
	for (const Entry &entry : entries) {
		const std::string_view text = entry.text, domain = domain_of(text);
		if (text.size() <= domain.size() + std::string_view("*.").size()) {
			records.emplace_back(hash_of({}, domain), entry);
			continue;
		}
		const std::string_view head = text.substr(0, text.starts_with('.') ? 0 : text.find('*'));
		const std::string_view tail = text.substr(text.rfind('*') + 1);
		records.emplace_back(hash_of(head, tail), entry);
		const auto lengths = static_cast<std::uint32_t>(head.size() << 8 | tail.size());
		if (shapes.emplace(domain, lengths).second)
			records.emplace_back(hash_of({}, domain), Entry{{}, lengths});
	}
	return records;
}

} // namespace

std::string build_index(std::span<const Entry> entries)
{
	if (entries.empty())
		return {};
	const Records records = records_of(entries);
	const auto bucket_count = static_cast<std::uint32_t>(records.size() | 1);
	std::vector<std::uint32_t> table(bucket_count + 2);
	table[0] = bucket_count;
	for (const auto &[hash, entry] : records)
		table[1 + hash % bucket_count] +=
			static_cast<std::uint32_t>(record_head_bytes + entry.text.size());
	auto end = static_cast<std::uint32_t>(table.size() * number_bytes);
	for (std::uint32_t &offset : std::span(table).subspan(1))
		offset = end += offset;
	std::string index(end, '\0');
	for (const auto &[hash, entry] : records) { // Each bucket is filled from its end.
		std::uint32_t &offset = table[1 + hash % bucket_count];
		offset -= static_cast<std::uint32_t>(record_head_bytes + entry.text.size());
		std::memcpy(&index[offset], &entry.value, number_bytes);
		index[offset + number_bytes] = static_cast<char>(entry.text.size());
		std::ranges::copy(entry.text, &index[offset + record_head_bytes]);
	}
	std::memcpy(index.data(), table.data(), table.size() * number_bytes);
	return index;
}

std::vector<std::uint32_t> find(std::string_view index, std::string_view name,
				std::optional<std::string_view> except)
{
	std::vector<std::uint32_t> values;
	if (index.empty())
		return values;
	const auto compare = [&](const Entry &entry) {
		if (!entry.text.empty() && covers(entry.text, name) &&
		    !(except && covers(entry.text, *except)))
			values.push_back(entry.value);
	};
	for (std::string_view suffix = name;; suffix = parent_of(suffix)) {
		for_each_record(index, hash_of({}, suffix), [&](const Entry &entry) {
			compare(entry);
			const std::size_t head_bytes = entry.value >> 8, tail_bytes = entry.value & 0xff;
			if (entry.text.empty() && head_bytes + tail_bytes <= name.size())
				for_each_record(index,
						hash_of(name.substr(0, head_bytes),
							name.substr(name.size() - tail_bytes)),
						compare);
		});
		if (suffix.empty())
			break;
	}
	std::ranges::sort(values);
	values.erase(std::ranges::unique(values).begin(), values.end());
	return values;
}

} // namespace neuwerk::hosts
