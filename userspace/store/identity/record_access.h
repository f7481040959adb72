// Reading records of one kind, from the Store or in a Session; for the files of AccountBook.
#pragma once

#include "store/identity/account_book.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace neuwerk::identity {

// A full table gives up this many records at once, so that not every creation has to look for one.
inline constexpr std::size_t pruned_limit_count = 64;

// Every record under `prefix`, in creation order.
template <typename Record, typename Source, typename Read>
[[nodiscard]] Result<std::vector<Record>> list_sorted(const Source &source, std::string_view prefix,
						      Read read)
{
	auto records = source.list(prefix);
	if (!records)
		return std::unexpected(std::move(records.error()));
	std::vector<Record> out;
	out.reserve(records->size());
	for (const auto &record : *records) {
		auto one = read(record);
		if (!one)
			return std::unexpected(std::move(one.error()));
		out.push_back(std::move(*one));
	}
	// Sorting the positions moves each record only once.
	std::vector<std::pair<std::int64_t, std::size_t>> order;
	order.reserve(out.size());
	for (const Record &record : out)
		order.emplace_back(record.sequence, order.size());
	std::ranges::sort(order);
	std::vector<Record> sorted;
	sorted.reserve(out.size());
	for (const auto &[sequence, position] : order)
		sorted.push_back(std::move(out[position]));
	return sorted;
}

template <typename Record, typename Source, typename Read>
[[nodiscard]] Result<std::optional<Record>> find(const Source &source, const std::string &key, Read read)
{
	auto record = source.get(key);
	if (!record)
		return std::unexpected(std::move(record.error()));
	if (!*record)
		return std::nullopt;
	auto one = read(**record);
	if (!one)
		return std::unexpected(std::move(one.error()));
	return std::move(*one);
}

} // namespace neuwerk::identity
