// Defines frames and their keys. The 24-byte header is the associated data of AES-256-GCM:
//
//   hello  0x10 · key id 3 · salt 20
//   pair   0x11 · key id 3 · sender 8 · noise 4 · counter 8
#pragma once

#include "cluster/fabric/types.h"

#include <optional>

namespace neuwerk::fabric {

inline constexpr std::size_t header_bytes = 24;
inline constexpr std::size_t salt_bytes = 20;
inline constexpr std::size_t frame_overhead_bytes = header_bytes + 16;

// A shared key, bound to the name of one fabric.
struct FabricKey {
	FabricKey(std::string_view shared_key, std::string_view fabric);

	// Derives the key for frames from `from` to `to`, from their session keys and their shared secret.
	[[nodiscard]] std::string pair_key(std::string_view agreed, std::string_view from,
					   std::string_view to) const;
	[[nodiscard]] std::string stream_key() const; // the pre-shared key of TLS

	std::string secret;
	KeyId id;
};

struct Header {
	bool is_hello;
	KeyId key_id;
	NodeId sender;         // of a hello: a part of its salt
	std::uint64_t counter; // the same
	std::uint32_t noise;   // random, because a machine restored from a memory snapshot repeats counters
};

// nullopt: too short, too long, or of another version.
[[nodiscard]] std::optional<Header> read_header(std::string_view frame);

[[nodiscard]] std::string seal_hello(const FabricKey &key, std::string_view salt, std::string_view plain);
[[nodiscard]] std::string seal_pair(const Header &header, std::string_view pair_key, std::string_view plain);
// The frame must have passed read_header(). Both return nullopt if authentication fails.
[[nodiscard]] std::optional<std::string> open_hello(const FabricKey &key, std::string_view frame);
[[nodiscard]] std::optional<std::string> open_pair(std::string_view pair_key, std::string_view frame);

// Accepts each counter once, and rejects counters more than `width` behind the highest.
class ReplayWindow {
public:
	static constexpr std::size_t width = 1024;
	[[nodiscard]] bool take(std::uint64_t counter);
	[[nodiscard]] std::uint64_t highest() const
	{
		return highest_;
	}

private:
	std::uint64_t highest_ = 0;
	std::bitset<width> taken_; // indexed by distance from highest_
};

} // namespace neuwerk::fabric
