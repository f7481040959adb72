// One load of the packet pipeline: for a port, or a dry run for questions.
#pragma once

#include "abi/handoff.h"
#include "base/fd.h"
#include "base/result.h"
#include "dataplane/corridor.h"
#include "dataplane/publish/pinned_maps.h"

#include <cstddef>
#include <cstdint>
#include <future>
#include <span>
#include <string>

namespace neuwerk::dataplane {

enum class ProgramKind : std::uint8_t { native, multi_buffer, generic };

struct CaptureMaps {
	int control_fd, ring_fd;
};

// Loads the programs of the data ports, on the shared maps.
struct PortPrograms {
	const CorridorSpec &spec;
	const PinnedMaps &maps;
	const CaptureMaps *capture = nullptr;                // selects the variant of bpf/capture.h
	Result<Fd> generic = fail(ErrorKind::not_found, ""); // All generic ports share it.
	std::future<Result<Fd>> coming = {};                 // It becomes `generic`.

	void load_generic_in_background();
	[[nodiscard]] bool is_loading() const;
	// A native port has its own XSKMAP, which is pinned as xsks_<interface> so that sockets survive. The
	// attached program is returned if it is the same, because verifying one takes most of a start.
	[[nodiscard]] Result<Fd> load(const std::string &interface, std::uint32_t index, ProgramKind kind);
};

// The same program with its effects switched off. Own counters, own buckets, own event ring.
[[nodiscard]] Result<Fd> load_dry_program(const PinnedMaps &maps, std::uint32_t index);

// Runs the dry program over one frame and returns what it reports.
[[nodiscard]] Result<nw_handoff> ask(const Fd &dry_program, std::span<const std::byte> frame);

} // namespace neuwerk::dataplane
