// Defines the bundle, in which a policy revision is sent and cached: a signed manifest and the parts that it
// lists.
#pragma once

#include "base/result.h"

#include "neuwerk/v1/distribution.pb.h"

#include <array>
#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

namespace neuwerk::distribution {

inline constexpr std::uint32_t bundle_format = 1;
inline constexpr std::size_t part_limit_bytes = std::size_t{128} << 20;  // unpacked
inline constexpr std::size_t bundle_limit_bytes = std::size_t{64} << 20; // on the wire

// The reasons for which a data plane refuses a bundle.
namespace code {
inline constexpr std::string_view bad_signature = "bad_signature", unknown_key = "unknown_key",
				  unknown_format = "unknown_format", hash_mismatch = "hash_mismatch",
				  version_rollback = "version_rollback", expired = "expired",
				  not_loadable = "not_loadable";
inline constexpr std::array all = {bad_signature,    unknown_key, unknown_format, hash_mismatch,
				   version_rollback, expired,     not_loadable};
} // namespace code

template <typename Value = void>
using Checked = std::expected<Value, v1::BundleRefusal>;
[[nodiscard]] std::unexpected<v1::BundleRefusal> refusal(std::string_view code, std::string detail);
[[nodiscard]] std::string describe(const v1::BundleRefusal &refusal); // "code: detail"

[[nodiscard]] std::uint64_t hash_of(std::string_view bytes); // XXH64, seed 0
[[nodiscard]] std::string hex_of(std::uint64_t hash);

[[nodiscard]] std::strong_ordering order(const v1::Release &a, const v1::Release &b);

struct Content {
	std::string document; // YAML
	std::string compiled; // empty: the data plane compiles
};

// `manifest` is the parsed manifest of `wire`, whose signature is valid.
struct Bundle {
	v1::Manifest manifest;
	v1::SignedBundle wire;
};

// Fills in format, digests and hash. Fails with resource_exhausted beyond the limits.
[[nodiscard]] Result<Bundle> sign_bundle(v1::Manifest manifest, const Content &content,
					 std::string_view private_key);
// Call this before parsing or unpacking any part of a bundle.
[[nodiscard]] Checked<Bundle> verify_bundle(v1::SignedBundle wire, std::string_view public_key);
[[nodiscard]] Checked<Content> unpack_bundle(const Bundle &bundle);

[[nodiscard]] std::string packed(std::string_view part);

} // namespace neuwerk::distribution
