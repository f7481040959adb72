// Replaces each map that has grown by a copy with zeros at its end.
#include "dataplane/publish/map_conversion.h"

#include "abi/version.h"
#include "base/log.h"
#include "base/text.h"
#include "dataplane/corridor.h"
#include "dataplane/maps/bpf_error.h"
#include "dataplane/maps/maps.h"
#include "neuwerk.skel.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <bit>
#include <cstdio>
#include <cstring>

namespace neuwerk::dataplane {

namespace {

// The old poller must not double the flow table after the copy has recorded its size.
void convert_config(nw_config &old, nw_config &copy)
{
	__atomic_store_n(&old.flow_bits_made, std::bit_width(old.flow_line_mask), __ATOMIC_SEQ_CST);
	copy.flow_line_mask = old.flow_line_mask;
	copy.flows_move = old.flows_move;
	copy.abi_version = NW_ABI_VERSION;
}

Result<> extend_pinned(const std::string &directory, const bpf_map *created, bool is_config)
{
	const std::string path = text(directory, '/', bpf_map__name(created)), draft = path + "_grown";
	if (access(path.c_str(), F_OK) != 0) // The first releases lack some of the maps.
		return {};
	const std::size_t bytes = bpf_map__value_size(created);
	const auto old = Map::open_extended(path, bytes, Access::write);
	const auto copy = Map::adopt(Fd(dup(bpf_map__fd(created))), draft, bytes);
	if (!old || !copy)
		return std::unexpected(old ? copy.error() : old.error());
	std::ranges::copy(old->elements<char>(), copy->as<char>());
	if (is_config)
		convert_config(*old->as<nw_config>(), *copy->as<nw_config>());
	unlink(draft.c_str());
	if (bpf_obj_pin(copy->fd(), draft.c_str()) != 0 || std::rename(draft.c_str(), path.c_str()) != 0)
		return fail(bpf_error_kind(errno), text("cannot convert ", path, ": ", bpf_error(errno)));
	return {};
}

} // namespace

Result<> convert_version_1(const std::string &directory)
{
	const std::unique_ptr<neuwerk_bpf, void (*)(neuwerk_bpf *)> object(neuwerk_bpf__open(),
									   neuwerk_bpf__destroy);
	if (!object)
		return fail(ErrorKind::internal, "cannot open the XDP object: " + bpf_error(errno));
	// `config` comes last, because it holds the version.
	const std::array grown{object->maps.ipv6_config, object->maps.proxy_config, object->maps.config};
	bpf_program__set_autoload(object->progs.xsk_def_prog, false);
	bpf_map *map = nullptr;
	bpf_object__for_each_map(map, object->obj) bpf_map__set_autocreate(
		map, bpf_map__is_internal(map) || std::ranges::count(grown, map) != 0);
	if (neuwerk_bpf__load(object.get()) != 0)
		return fail(bpf_error_kind(errno), "cannot create the maps: " + bpf_error(errno));
	for (const bpf_map *each : grown)
		NW_TRY(extend_pinned(directory, each, each == grown.back()));
	log::info(text("converted the maps in ", directory, " to ABI version ", NW_ABI_VERSION));
	return {};
}

} // namespace neuwerk::dataplane
