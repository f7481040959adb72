// Decompresses the body of a response, so that it can be searched. The client gets the original bytes.
#pragma once

#include <memory>
#include <span>
#include <string_view>

namespace neuwerk::proxy {

class ContentDecoder {
public:
	struct Step {
		std::size_t output_bytes = 0;
		bool is_valid = true;
		bool is_settled = true; // The output covers all input so far.
	};

	virtual ~ContentDecoder() = default;
	// Takes some bytes off `input`. Call it again while input is left or the output was full.
	[[nodiscard]] virtual Step decode(std::string_view &input, std::span<char> output) = 0;
	[[nodiscard]] virtual std::size_t window_limit_bytes() const = 0;
};

// Returns null unless the coding is gzip, x-gzip, deflate, br or zstd.
[[nodiscard]] std::unique_ptr<ContentDecoder> make_content_decoder(std::string_view coding);

} // namespace neuwerk::proxy
