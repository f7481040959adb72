// Attaches bpf/host_requests.bpf.c, through which unconnected UDP sockets of this host get their replies.
#pragma once

#include "base/fd.h"
#include "base/result.h"
#include "dataplane/maps/maps.h"

#include <vector>

namespace neuwerk::dataplane {

// Covers the processes of this network namespace and this cgroup namespace. The programs stay attached until
// the returned links are closed.
[[nodiscard]] Result<std::vector<Fd>> record_host_requests(const PinnedMaps &maps);

} // namespace neuwerk::dataplane
