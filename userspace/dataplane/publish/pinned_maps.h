// The maps that all programs of one appliance share: created once, pinned under their own names, reused
// after.
#pragma once

#include "base/fd.h"
#include "base/result.h"
#include "dataplane/corridor.h"
#include "dataplane/maps/maps.h"

#include <string>
#include <string_view>

namespace neuwerk::dataplane {

// Fails when `directory` is not there or lies on another file system; changes nothing.
[[nodiscard]] Result<> check_bpf_file_system(const std::string &directory);

// The path of a pin that belongs to one interface. A bpf file system forbids dots, which the names of VLAN
// interfaces have. A colon takes their place, because no interface name has one.
[[nodiscard]] std::string pin_path(const std::string &directory, std::string_view prefix,
				   std::string interface);

// Whether a pin of this name is of our making: a map, a port's sockets or a link. Not a tc program.
[[nodiscard]] bool is_pin_of_ours(std::string_view name);

// Unpins the maps of another ABI version. The programs that use them go on with them, and so enforce the last
// policy, until they are exchanged; flows end with them. Those of version 1 are converted instead.
[[nodiscard]] Result<> drop_other_version(const std::string &directory);

// Another map like `flow_table`, in the place of whatever is pinned under this path.
[[nodiscard]] Result<Fd> create_flow_segment(const std::string &path, std::uint32_t line_count);

// Creates what is missing under `directory` and opens the rest. Fails when a pinned map has another shape,
// since the configuration has other sizes: nothing is changed then, and the message says what helps.
[[nodiscard]] Result<PinnedMaps> open_pinned_maps(const std::string &directory, const Sizes &sizes);

} // namespace neuwerk::dataplane
