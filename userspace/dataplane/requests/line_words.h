// Keeps the words of a line that decide whether it is a request line or a Host header, however long it is.
#pragma once

#include <string>
#include <string_view>

namespace neuwerk::dataplane {

class LineWords {
public:
	static constexpr std::size_t word_limit_bytes = 512;
	static constexpr std::size_t leading_count = 3, trailing_count = 3; // The words between are dropped.

	void add(char letter);
	void clear();

	// Each run of white space is one byte. A word that was cut inside an authority has an unreadable
	// host.
	[[nodiscard]] const std::string &text() const
	{
		return text_;
	}
	[[nodiscard]] std::size_t count() const // of the words in text()
	{
		return count_;
	}
	[[nodiscard]] std::string_view word(std::size_t index) const; // empty if there is none

private:
	void begin_word();

	std::string text_;
	std::size_t starts_[leading_count + trailing_count] = {};
	std::size_t count_ = 0;
	bool is_in_word_ = false;
};

} // namespace neuwerk::dataplane
