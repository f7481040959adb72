// Reads four bytes in each stride, and compares the forms only around a sample that one of them has.
#include "proxy/protocols/echo_search.h"

#include <algorithm>
#include <cstring>

namespace neuwerk::proxy {

EchoSearch::EchoSearch(std::vector<SecretForm> forms) : forms_(std::move(forms))
{
	constexpr std::size_t stride_limit_bytes = 61;
	stride_ = stride_limit_bytes;
	for (const SecretForm &form : forms_)
		stride_ = std::min(stride_, form.bytes.size() - sizeof(Sample) + 1);
	for (const SecretForm &form : forms_)
		for (std::size_t at = 0; at < stride_; at++)
			samples_.set(slot_of(&form.bytes[at]));
}

std::size_t EchoSearch::slot_of(const char *sample)
{
	constexpr Sample golden_ratio = 0x9e3779b1;
	Sample value = 0;
	std::memcpy(&value, sample, sizeof value);
	return value * golden_ratio >> (8 * sizeof value - sample_bits);
}

// A form that starts in the stride before a sample contains that sample.
std::size_t EchoSearch::find(std::string_view text) const
{
	for (std::size_t at = stride_ - 1; at + sizeof(Sample) <= text.size(); at += stride_) {
		if (!samples_[slot_of(&text[at])])
			continue;
		const std::size_t begin = at + 1 - stride_;
		std::size_t first = std::string_view::npos;
		for (const SecretForm &form : forms_)
			first = std::min(
				first, text.substr(begin, stride_ - 1 + form.bytes.size()).find(form.bytes));
		if (first != std::string_view::npos)
			return begin + first;
	}
	return std::string_view::npos;
}

std::size_t EchoSearch::partial_match_bytes(std::string_view text) const
{
	std::size_t longest = 0;
	for (const SecretForm &form : forms_) {
		std::size_t at = text.size() - std::min(text.size(), form.bytes.size());
		while ((at = text.find(form.bytes.front(), at)) != std::string_view::npos &&
		       !form.bytes.starts_with(text.substr(at)))
			at++;
		if (at != std::string_view::npos)
			longest = std::max(longest, text.size() - at);
	}
	return longest;
}

bool EchoSearch::add(std::string_view part)
{
	const std::uint64_t begin = added_bytes_ - partial_.size();
	added_bytes_ += part.size();
	const std::string_view text = partial_.empty() ? part : partial_.append(part);
	const std::size_t found = find(text);
	const std::size_t partial_bytes = partial_match_bytes(text);
	const std::size_t withheld = partial_bytes < withheld_min_bytes ? 0 : partial_bytes;
	clear_bytes_ = std::max(clear_bytes_, begin + std::min(found, text.size() - withheld));
	partial_ = std::string(text.substr(text.size() - partial_bytes));
	return found == std::string_view::npos;
}

std::optional<std::string> EchoSearch::masked(std::string_view text) const
{
	if (find(text) == std::string_view::npos)
		return std::nullopt;
	std::string out(text);
	for (const auto &[bytes, placeholder] : forms_)
		for (std::size_t at = 0; (at = out.find(bytes, at)) != std::string::npos;
		     at += placeholder.size())
			out.replace(at, bytes.size(), placeholder);
	return out;
}

} // namespace neuwerk::proxy
