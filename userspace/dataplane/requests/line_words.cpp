// Splits a line at the white space of the most lenient server.
#include "dataplane/requests/line_words.h"

#include "base/http/first_line.h"

#include <array>

namespace neuwerk::dataplane {

namespace {

constexpr std::string_view cut_mark = "@!"; // It ends a user name, and no host may contain it.

constexpr auto is_white_space = [] {
	std::array<bool, 256> table{};
	for (const char each : http_white_space)
		table[static_cast<unsigned char>(each)] = true;
	return table;
}();

} // namespace

void LineWords::add(char letter)
{
	if (is_white_space[static_cast<unsigned char>(letter)]) {
		if (is_in_word_ || text_.empty())
			text_ += letter;
		else if (letter != ' ' && letter != '\t') // It may be part of a header's value.
			text_.back() = letter;
		is_in_word_ = false;
		return;
	}
	if (!is_in_word_)
		begin_word();
	const std::size_t word_bytes = text_.size() - starts_[count_ - 1];
	if (word_bytes < word_limit_bytes)
		text_ += letter;
	else if (word_bytes == word_limit_bytes)
		text_ += cut_mark;
}

void LineWords::begin_word()
{
	if (count_ == std::size(starts_)) {
		const std::size_t dropped_bytes = starts_[leading_count + 1] - starts_[leading_count];
		text_.erase(starts_[leading_count], dropped_bytes);
		count_--;
		for (std::size_t index = leading_count; index < count_; index++)
			starts_[index] = starts_[index + 1] - dropped_bytes;
	}
	starts_[count_++] = text_.size();
	is_in_word_ = true;
}

void LineWords::clear()
{
	text_.clear();
	count_ = 0;
	is_in_word_ = false;
}

std::string_view LineWords::word(std::size_t index) const
{
	if (index >= count_)
		return {};
	const std::size_t end = index + 1 < count_ ? starts_[index + 1] - 1 : text_.size() - !is_in_word_;
	return std::string_view(text_).substr(starts_[index], end - starts_[index]);
}

} // namespace neuwerk::dataplane
