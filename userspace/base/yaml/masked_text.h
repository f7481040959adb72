// Rewrites a YAML text so that libyaml, which implements YAML 1.1, reads it as YAML 1.2 and earlier releases
// do.
//
// A byte that libyaml would refuse or misread is replaced by a mask: a word of letters and digits, which is
// legal in every context. The mask is turned back into the byte in each scalar. These bytes are masked:
//
// 1. a colon that starts a plain scalar, as in [::/0], or that precedes a comma or a bracket, as in {key:};
// 2. punctuation and non-ASCII letters in the name of an anchor, as in &web.ports;
// 3. DEL, U+0080 to U+009F, U+2028, U+2029, U+FEFF, U+FFFE, U+FFFF and a carriage return without a line feed,
//    which YAML 1.1 refuses or takes for line breaks;
// 4. the backslash of \' in double quotes.
//
// Outside block scalars, tabs become spaces in a blank line, before a comment or a bracket, and after the
// dash of a list item. A bracket that opens a value directly below its key is indented by one space.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace neuwerk::yaml {

inline constexpr std::size_t masked_limit_bytes = 1'000'000; // each grows to a mask of 11 bytes
inline constexpr std::size_t tag_directive_limit_count = 64; // libyaml compares each with all earlier ones

class MaskedText {
public:
	// `original` is valid UTF-8 and must outlive this object. It is copied only if something is
	// rewritten.
	explicit MaskedText(std::string_view original);

	// Empty, or the limit that the text exceeds, with its line and column.
	[[nodiscard]] const std::string &problem() const
	{
		return problem_;
	}
	[[nodiscard]] std::string_view text() const
	{
		return rewritten_.empty() ? original_ : rewritten_;
	}

	// A scalar of text() as it was written: a view of `scalar` or of `buffer`.
	enum class Context { other, double_quoted, plain_flow_key };
	[[nodiscard]] std::string_view unmasked(std::string_view scalar, Context context,
						std::string &buffer) const;

	// Converts a line and a character of text(), both from 0, to a line and a byte of the original, both
	// from 1.
	struct Position {
		std::size_t line, column;
	};
	[[nodiscard]] Position position(std::size_t line, std::size_t character) const;

private:
	// Each takes the offset of a byte in the original. Those with a result return the next offset to look
	// at.
	std::size_t rewrite_at(std::size_t at);
	std::size_t rewrite_line_start(std::size_t at);
	std::size_t mask_anchor_name(std::size_t at);
	void mask(std::size_t at);
	void replace(std::size_t at, std::string_view replacement);

	std::string_view original_;
	std::string rewritten_;
	std::size_t copied_bytes_ = 0; // of the original, into `rewritten_`
	std::string prefix_;           // of every mask; empty while nothing is masked
	std::string problem_;
	std::size_t masked_bytes_ = 0;
	std::size_t tag_directive_count_ = 0;
	std::size_t block_header_indent_ = std::string_view::npos; // npos outside a block scalar
	std::size_t open_key_column_ = std::string_view::npos; // npos unless the last line ends with a colon
};

} // namespace neuwerk::yaml
