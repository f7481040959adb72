// Asks the kernel about a BPF map, program or link.
#pragma once

#include <bpf/bpf.h>

namespace neuwerk::dataplane {

// All fields are 0 if `fd` is no such object.
template <typename Info>
Info info_of(int fd)
{
	Info info{};
	__u32 bytes = sizeof(info);
	return fd >= 0 && bpf_obj_get_info_by_fd(fd, &info, &bytes) == 0 ? info : Info{};
}

} // namespace neuwerk::dataplane
