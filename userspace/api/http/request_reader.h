// Parses the bytes of a connection into requests. It adds limits to Beast's parser.
#pragma once

#include "api/http/router.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace neuwerk::api {

// Each reader reads one request. The bytes after that request stay in the input.
class RequestReader {
public:
	enum class Step {
		more,   // the input is valid but incomplete
		ready,  // the header, then the body, is complete
		failed, // see failure()
	};
	struct Failure {
		int status = 0; // 400, 413, 417, 431, 501
		std::string what;
		ErrorCause cause = {};
	};

	explicit RequestReader(std::size_t header_limit_bytes, bool needs_host = true);
	~RequestReader();

	// Removes the parsed bytes from the front of `input`.
	[[nodiscard]] Step read_head(std::string &input);

	// After read_head was ready.
	[[nodiscard]] Head &head();
	[[nodiscard]] bool is_complete() const; // no body follows, or it was read
	[[nodiscard]] bool keep_alive() const;
	[[nodiscard]] bool is_http10() const;
	[[nodiscard]] bool expects_continue() const;
	[[nodiscard]] std::optional<std::uint64_t> content_length() const; // nullopt: none, or chunked

	// A body above the limit fails with 413. `keep`: whether it goes to head().request.body.
	void expect_body(std::size_t limit_bytes, bool keep);
	[[nodiscard]] Step read_body(std::string &input);

	[[nodiscard]] const Failure &failure() const;

private:
	class Parser;
	[[nodiscard]] Step read(std::string &input);
	std::unique_ptr<Parser> parser_;
	std::size_t header_limit_bytes_;
	std::size_t header_bytes_ = 0; // read so far
	std::size_t body_limit_bytes_ = 0;
	Failure failure_;
};

} // namespace neuwerk::api
