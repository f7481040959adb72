// Attaches the programs to the data ports and detaches them.
//
// A native port has a BPF link that is pinned as link_<interface>. A generic port has a tc filter, and its
// program is pinned as tc_<interface>. A port that changes its mode gets the new program before it loses the
// old one.
#pragma once

#include "base/fd.h"
#include "base/result.h"
#include "dataplane/nic/nic.h"

#include <span>
#include <string>

namespace neuwerk::dataplane {

// Fails with conflict when another application's XDP program is attached. Changes nothing.
[[nodiscard]] Result<> check_unoccupied(const std::string &directory, const Nic &nic);

enum class Attached : std::uint8_t {
	already,
	now,
	// A poller that starts on a port without our program gets one from libxdp. Ours has replaced that
	// one, so the poller's sockets receive nothing any more.
	over_default_program,
};

// Each returns the program that an earlier start has pinned, if there is one.
[[nodiscard]] Fd native_program(const std::string &directory, const std::string &interface);
[[nodiscard]] Fd generic_program(const std::string &directory, const std::string &interface);

// Each replaces the program of an earlier start atomically.
[[nodiscard]] Result<Attached> attach_native(const std::string &directory, const Nic &nic, const Fd &program);
[[nodiscard]] Result<Attached> attach_generic(const std::string &directory, const Nic &nic,
					      const Fd &program);

// Detaches our programs from all interfaces but these, and removes their pins.
[[nodiscard]] Result<> detach_all_except(const std::string &directory, std::span<const PortSpec> ports);

// Swaps `from` for `to` atomically. It does nothing if `from` is not attached to the interface.
[[nodiscard]] Result<> replace_program(const std::string &directory, const Nic &nic, const Fd &from,
				       const Fd &to);

} // namespace neuwerk::dataplane
