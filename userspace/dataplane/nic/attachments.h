// Finds the XDP program of an interface, and manages the tc filter of generic mode.
#pragma once

#include "base/result.h"

#include <cstdint>
#include <string>

namespace neuwerk::dataplane {

struct XdpAttachment {
	std::uint32_t program_id = 0; // 0: none is attached
	bool is_native = false;
	// The program has the name that ours shares with the default program of libxdp. It is also true if
	// the caller lacks the privilege to read the name.
	bool may_be_ours = false;
};

[[nodiscard]] XdpAttachment xdp_attachment(std::uint32_t ifindex);

// Returns the id of the program in our tc filter, or 0 if the interface has no such filter.
[[nodiscard]] std::uint32_t tc_program_id(std::uint32_t ifindex);

// Fails if another filter keeps ours from being the first.
[[nodiscard]] Result<> check_tc_priority(std::uint32_t ifindex);

// A filter of the same priority that is added later runs before ours.
[[nodiscard]] bool is_tc_filter_first(std::uint32_t ifindex);

// Says that the interface has tcx programs, which run before every tc filter. Empty: it has none.
[[nodiscard]] std::string tcx_warning(const std::string &interface, std::uint32_t ifindex);

// Adds the filter or replaces its program, and moves it to the front. No packet misses it meanwhile. The
// filter outlives the process.
[[nodiscard]] Result<> attach_tc_program(std::uint32_t ifindex, int program_fd);

// Also removes the clsact qdisc if no other filter uses it.
[[nodiscard]] Result<> detach_tc_program(std::uint32_t ifindex);

} // namespace neuwerk::dataplane
