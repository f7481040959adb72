// Implements host_requests.h with libbpf.
#include "dataplane/publish/host_requests.h"

#include "base/text.h"
#include "dataplane/maps/bpf_error.h"

#include "host_requests.skel.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/socket.h>
#include <sys/vfs.h>

#include <cerrno>
#include <memory>

namespace neuwerk::dataplane {

namespace {

// A mount of our own would reset the options of the machine's mount.
Fd open_root_cgroup()
{
	for (const char *path : {"/sys/fs/cgroup", "/sys/fs/cgroup/unified"})
		if (struct statfs info{}; statfs(path, &info) == 0 && info.f_type == CGROUP2_SUPER_MAGIC)
			return Fd(open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	return {};
}

std::unexpected<Error> failure(const char *action)
{
	return fail(bpf_error_kind(errno), text("cannot ", action, ": ", bpf_error(errno)));
}

} // namespace

Result<std::vector<Fd>> record_host_requests(const PinnedMaps &maps)
{
	const Fd cgroup = open_root_cgroup();
	if (!cgroup)
		return fail(ErrorKind::unavailable, "cgroup v2 is not mounted at /sys/fs/cgroup");
	const std::unique_ptr<host_requests_bpf, void (*)(host_requests_bpf *)> object(
		host_requests_bpf::open(), host_requests_bpf::destroy);
	const Fd local(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
	socklen_t bytes = sizeof(__u64);
	if (!object || getsockopt(local.get(), SOL_SOCKET, SO_NETNS_COOKIE,
				  &object->rodata->nw_namespace_cookie, &bytes) != 0)
		return failure("prepare the cgroup programs");
	bpf_map *map = nullptr;
	bpf_object__for_each_map(map, object->obj)
		bpf_map__set_autocreate(map, map == object->maps.host_requests || bpf_map__is_internal(map));
	if (bpf_map__reuse_fd(object->maps.host_requests, maps.host_requests.fd()) != 0 ||
	    bpf_object__load(object->obj) != 0)
		return failure("load the cgroup programs");
	std::vector<Fd> links;
	for (const bpf_program *program : {object->progs.nw_request_ipv4, object->progs.nw_request_ipv6})
		if (!links.emplace_back(bpf_link_create(bpf_program__fd(program), cgroup.get(),
							bpf_program__expected_attach_type(program), nullptr)))
			return failure("attach the cgroup programs");
	return links;
}

} // namespace neuwerk::dataplane
