// Joins fields unambiguously before they are hashed. LP(x) is an 8-byte big-endian length, then the bytes of
// x.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::cluster {

[[nodiscard]] std::string big_endian(std::uint64_t number); // 8 bytes
[[nodiscard]] std::string framed(std::string_view field);   // LP(field)

// 16 bytes. `canonical`: of crypto::canonical_uuid().
[[nodiscard]] std::string uuid_bytes_of(std::string_view canonical);

// Takes fields off the front of what framed() joined.
class FrameReader {
public:
	explicit FrameReader(std::string_view bytes) : rest_(bytes) {}
	// nullopt: fewer bytes are left than the length says.
	[[nodiscard]] std::optional<std::string_view> next();
	[[nodiscard]] bool is_at_end() const
	{
		return rest_.empty();
	}

private:
	std::string_view rest_;
};

[[nodiscard]] std::optional<std::uint64_t> number_of(std::string_view big_endian_bytes); // exactly 8

} // namespace neuwerk::cluster
