// Finds the forms of injected secrets in text that arrives in parts.
#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::proxy {

inline constexpr std::size_t searched_min_bytes = 12; // A shorter value also occurs by chance.

struct SecretForm {
	std::string bytes;       // at least searched_min_bytes
	std::string placeholder; // replaces it in a header
};

class EchoSearch {
public:
	// Messages often end with a shorter start of a secret by chance, and a stream would then stall.
	static constexpr std::size_t withheld_min_bytes = 4;

	explicit EchoSearch(std::vector<SecretForm> forms); // at least one

	// Returns nullopt if the text has no secret. Earlier forms are replaced first.
	[[nodiscard]] std::optional<std::string> masked(std::string_view text) const;

	// Returns false if the part completes a secret. It must not be called again then.
	[[nodiscard]] bool add(std::string_view part);
	// Returns how many of the added bytes come before the secret, or before what may become one.
	[[nodiscard]] std::uint64_t clear_bytes() const
	{
		return clear_bytes_;
	}

private:
	static constexpr unsigned sample_bits = 14;
	using Sample = std::uint32_t;

	[[nodiscard]] static std::size_t slot_of(const char *sample);
	[[nodiscard]] std::size_t find(std::string_view text) const;
	[[nodiscard]] std::size_t partial_match_bytes(std::string_view text) const;

	std::vector<SecretForm> forms_;
	std::size_t stride_ = 0;
	std::bitset<std::size_t{1} << sample_bits> samples_; // of the first `stride_` positions of each form
	std::string partial_;                                // the end of the text, if it starts a form
	std::uint64_t added_bytes_ = 0, clear_bytes_ = 0;
};

} // namespace neuwerk::proxy
