// Keeps the bytes of a stream in one buffer, with a list of the ranges that have arrived.
#include "base/tls/handshake.h"

#include <algorithm>

namespace neuwerk::tls {

bool Stream::add(std::size_t offset, std::string_view bytes)
{
	if (offset >= limit_bytes || bytes.empty())
		return false;
	bytes = bytes.substr(0, limit_bytes - offset);
	const std::size_t end = offset + bytes.size();
	bytes_.resize(std::max(bytes_.size(), end));
	const auto first = std::ranges::lower_bound(ranges_, offset, {}, &Range::second);
	const auto last = std::ranges::upper_bound(ranges_, end, {}, &Range::first);
	Range merged{offset, end};
	std::size_t at = offset;
	bool is_new = false;
	const auto copy_until = [&](std::size_t stop) {
		if (at < stop) {
			bytes.copy(&bytes_[at], stop - at, at - offset);
			is_new = true;
			at = stop;
		}
	};
	for (auto range = first; range != last; ++range) {
		copy_until(range->first);
		const std::size_t known = std::min(range->second, end) - at;
		is_contradicted_ |= bytes_.compare(at, known, bytes.substr(at - offset, known)) != 0;
		at += known;
		merged = {std::min(merged.first, range->first), std::max(merged.second, range->second)};
	}
	copy_until(end);
	ranges_.insert(ranges_.erase(first, last), merged);
	return is_new;
}

std::string_view Stream::prefix() const
{
	const bool has_start = !ranges_.empty() && ranges_.front().first == 0;
	return std::string_view(bytes_).substr(0, has_start ? ranges_.front().second : 0);
}

std::size_t Stream::memory_bytes() const
{
	return ranges_.empty() ? 0 : bytes_.capacity() + ranges_.capacity() * sizeof(Range);
}

} // namespace neuwerk::tls
