// Opens pinned maps with libbpf, and maps them into memory.
#include "dataplane/maps/maps.h"

#include "abi/config.h"
#include "abi/denial.h"
#include "abi/gateway.h"
#include "abi/host_rules.h"
#include "abi/ipv6.h"
#include "abi/nat.h"
#include "abi/policy.h"
#include "abi/proxy.h"
#include "abi/slow_path.h"
#include "abi/verdict.h"
#include "base/text.h"
#include "dataplane/maps/bpf_error.h"
#include "dataplane/maps/bpf_info.h"

#include <bpf/bpf.h>
#include <sys/mman.h>

namespace neuwerk::dataplane {

namespace {

template <typename Value>
constexpr std::size_t mapped_bytes = sizeof(Value);
template <>
constexpr std::size_t mapped_bytes<void> = 0;

constexpr MapRow map_rows[] = {
#define NW_MAP_ROW(name, value, poller, programs)                                                            \
	{#name, &PinnedMaps::name, mapped_bytes<value>, Access::poller, Programs::programs},
	NW_PINNED_MAPS(NW_MAP_ROW)
#undef NW_MAP_ROW
};

} // namespace

std::span<const MapRow> map_table()
{
	return map_rows;
}

Result<Map> Map::adopt(Fd fd, const std::string &name, std::size_t value_bytes, Access access)
{
	Map map;
	if (value_bytes != 0) {
		const auto info = info_of<bpf_map_info>(fd.get());
		if (info.value_size != value_bytes)
			return fail(ErrorKind::corrupt,
				    text(name, ": elements of ", info.value_size, " bytes, expected ",
					 value_bytes, ": neuwerkd is another version"));
		const std::size_t bytes = value_bytes * info.max_entries;
		void *memory =
			mmap(nullptr, bytes, access == Access::read ? PROT_READ : PROT_READ | PROT_WRITE,
			     MAP_SHARED, fd.get(), 0);
		if (memory == MAP_FAILED)
			return fail(ErrorKind::resource_exhausted,
				    text("cannot map ", name, " into memory: ", bpf_error(errno)));
		map.memory_.reset(memory, [bytes](void *start) { munmap(start, bytes); });
		map.memory_bytes_ = bytes;
	}
	if (access == Access::write)
		map.fd_ = std::move(fd);
	return map;
}

Result<Map> Map::open(const std::string &path, std::size_t value_bytes, Access access)
{
	if (Fd fd{bpf_obj_get(path.c_str())})
		return adopt(std::move(fd), path, value_bytes, access);
	const int error = errno;
	return fail(bpf_error_kind(error),
		    text("cannot open ", path, ": ",
			 error == ENOENT ? "there is no such map: start neuwerkd first" : bpf_error(error)));
}

Result<Map> Map::open_extended(const std::string &path, std::size_t value_bytes, Access access)
{
	if (const auto info = info_of<bpf_map_info>(Fd(bpf_obj_get(path.c_str())).get()); info.id != 0)
		value_bytes = std::min<std::size_t>(value_bytes, info.value_size);
	return open(path, value_bytes, access);
}

Result<PinnedMaps> PinnedMaps::open(const std::string &directory, MapUser user)
{
	PinnedMaps maps;
	for (const MapRow &row : map_rows) {
		const Access access = user == MapUser::poller ? row.poller : Access::write;
		if (access == Access::none)
			continue;
		maps.*row.member = NW_TRY(Map::open(text(directory, '/', row.name), row.value_bytes, access));
	}
	return maps;
}

} // namespace neuwerk::dataplane
