// Creates and replaces the array in the map `address_sets`. The kernel frees an array after its last reader.
#include "dataplane/publish/set_map.h"

#include "abi/policy.h"
#include "base/helper/helper.h"
#include "dataplane/maps/bpf_error.h"
#include "dataplane/publish/grace_period.h"

#include <bpf/bpf.h>

#include <algorithm>
#include <atomic>

namespace neuwerk::dataplane {

namespace {

constexpr std::uint32_t array_key = 0;

std::unexpected<Error> set_map_error(const std::string &verb)
{
	const int error = errno;
	return fail(bpf_error_kind(error), "cannot " + verb + " the map address_sets: " + bpf_error(error));
}

} // namespace

Result<Fd> open_set_array(const PinnedMaps &maps)
{
	std::uint32_t id = 0;
	if (bpf_map_lookup_elem(maps.address_sets.fd(), &array_key, &id) != 0)
		return errno == ENOENT ? Result<Fd>() : set_map_error("read");
	if (helper::is_connected())
		return helper::call(helper::OpenSetArray{});
	Fd array(bpf_map_get_fd_by_id(id));
	return array ? Result<Fd>(std::move(array)) : set_map_error("open");
}

Result<Fd> create_set_array(std::uint32_t node_count)
{
	if (helper::is_connected())
		return helper::call(helper::CreateSetArray{node_count});
	LIBBPF_OPTS(bpf_map_create_opts, options, .map_flags = BPF_F_MMAPABLE | BPF_F_INNER_MAP);
	Fd array(bpf_map_create(BPF_MAP_TYPE_ARRAY, "nw_set_nodes", sizeof(array_key), sizeof(nw_set_node),
				node_count, &options));
	return array ? Result<Fd>(std::move(array)) : set_map_error("enlarge");
}

Result<> SetMap::open()
{
	if (Fd array = NW_TRY(open_set_array(maps_)))
		array_ = NW_TRY(Map::adopt(std::move(array), "address_sets", sizeof(nw_set_node)));
	return {};
}

std::span<nw_set_node> SetMap::nodes()
{
	return array_.elements<nw_set_node>();
}

Result<> SetMap::grow(std::uint32_t node_count)
{
	auto larger =
		NW_TRY(Map::adopt(NW_TRY(create_set_array(node_count)), "address_sets", sizeof(nw_set_node)));
	const int fd = larger.fd();
	std::ranges::copy(nodes(), larger.as<nw_set_node>());
	if (bpf_map_update_elem(maps_.address_sets.fd(), &array_key, &fd, BPF_ANY) != 0)
		return set_map_error("write");
	array_ = std::move(larger);
	return {};
}

Result<> SetMap::wait_for_readers()
{
	return dataplane::wait_for_readers(maps_);
}

void SetMap::reevaluate_flows()
{
	std::atomic_ref(maps_.policy_active.as<nw_policy_active>()->sets_version)++;
}

} // namespace neuwerk::dataplane
