// How many flows each remote has: linear probing over fingerprints, in parts that grow one by one, so that no
// packet waits for all of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace neuwerk::dataplane {

struct Remote {
	std::uint64_t fingerprint = 0; // 0: the slot is empty
	std::uint32_t flows = 0;
	std::uint32_t map = 0; // number of its PortMap; 0: none
};

// References hold until the next add() or erase().
class Remotes {
public:
	[[nodiscard]] const Remote &find(std::uint64_t fingerprint) const; // an empty one where there is none
	[[nodiscard]] Remote &add(std::uint64_t fingerprint);              // or the one that is there
	void erase(std::uint64_t fingerprint);                             // one that is there
	void prefetch(std::uint64_t fingerprint) const;

private:
	static constexpr int part_bits = 10;

	struct Part { // at most half full
		std::vector<Remote> slots = std::vector<Remote>(4);
		std::size_t count = 0;

		[[nodiscard]] std::size_t slot_of(std::uint64_t fingerprint) const;
	};
	[[nodiscard]] static std::size_t part_of(std::uint64_t fingerprint)
	{
		return fingerprint >> (64 - part_bits);
	}

	std::vector<Part> parts_ = std::vector<Part>(1 << part_bits);
};

} // namespace neuwerk::dataplane
