// Creates and pins the shared maps with libbpf, or checks those that are already pinned.
#include "dataplane/publish/pinned_maps.h"

#include "abi/version.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/text.h"
#include "dataplane/maps/bpf_error.h"
#include "dataplane/maps/bpf_info.h"
#include "dataplane/publish/map_conversion.h"

#include "neuwerk.skel.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>
#include <vector>

namespace neuwerk::dataplane {

namespace {

using Object = std::unique_ptr<neuwerk_bpf, void (*)(neuwerk_bpf *)>;

Result<> make_directory(const std::string &directory)
{
	std::error_code code;
	std::filesystem::create_directories(directory, code);
	if (code)
		return fail(bpf_error_kind(code.value()), "cannot create " + directory + ": " +
								  code.message() +
								  ": is a bpf file system mounted above it?");
	return {};
}

// A row per CPU, and the poller's.
std::uint32_t denial_set_count()
{
	return (static_cast<std::uint32_t>(libbpf_num_possible_cpus()) + 1) * NW_DENIAL_SETS;
}

// A devmap's flags gain BPF_F_RDONLY_PROG in the kernel, so flags are not compared.
Result<> check_shape(int fd, const bpf_map *definition, const std::string &path)
{
	const auto info = info_of<bpf_map_info>(fd);
	if (info.id == 0)
		return fail(ErrorKind::internal, "cannot inspect " + path + ": " + bpf_error(errno));
	if (info.type == bpf_map__type(definition) && info.key_size == bpf_map__key_size(definition) &&
	    info.value_size == bpf_map__value_size(definition) &&
	    info.max_entries == bpf_map__max_entries(definition))
		return {};
	return fail(ErrorKind::conflict, path + " is pinned with " + std::to_string(info.max_entries) +
						 " entries of " + std::to_string(info.value_size) +
						 " bytes, wanted " +
						 std::to_string(bpf_map__max_entries(definition)) + " of " +
						 std::to_string(bpf_map__value_size(definition)) +
						 ": the configuration has other sizes; `neuwerkd "
						 "uninstall` drops it");
}

// Puts a map of the defined size in the place of a smaller one, with its elements. Programs that still use
// the old one go on with it until they are exchanged.
Result<> grow_pinned(const std::string &path, const bpf_map *definition)
{
	const Fd old(bpf_obj_get(path.c_str()));
	const auto info = info_of<bpf_map_info>(old.get());
	if (info.type != bpf_map__type(definition) || info.value_size != bpf_map__value_size(definition) ||
	    info.max_entries >= bpf_map__max_entries(definition))
		return {}; // the check of its shape says what is wrong
	LIBBPF_OPTS(bpf_map_create_opts, options, .map_flags = bpf_map__map_flags(definition));
	const Fd grown(bpf_map_create(bpf_map__type(definition), bpf_map__name(definition),
				      bpf_map__key_size(definition), bpf_map__value_size(definition),
				      bpf_map__max_entries(definition), &options));
	const std::string place = path + "_grown";
	const bool is_per_cpu = info.type == BPF_MAP_TYPE_PERCPU_ARRAY;
	std::vector<std::byte> value(((info.value_size + 7u) & ~std::size_t{7}) *
				     (is_per_cpu ? static_cast<std::size_t>(libbpf_num_possible_cpus()) : 1));
	bool is_whole = static_cast<bool>(grown);
	for (std::uint32_t i = 0; i < info.max_entries && is_whole; i++)
		is_whole = bpf_map_lookup_elem(old.get(), &i, value.data()) == 0 &&
			   bpf_map_update_elem(grown.get(), &i, value.data(), BPF_ANY) == 0;
	unlink(place.c_str()); // of a start that ended here
	if (is_whole && bpf_obj_pin(grown.get(), place.c_str()) == 0 &&
	    std::rename(place.c_str(), path.c_str()) == 0)
		return {};
	return fail(bpf_error_kind(errno), "cannot enlarge " + path + ": " + bpf_error(errno));
}

// Whether the map is pinned already; the definition then stands for the pinned map.
Result<bool> reuse_pinned(const std::string &directory, bpf_map *definition)
{
	const std::string path = directory + "/" + bpf_map__name(definition);
	const Fd fd(bpf_obj_get(path.c_str()));
	if (!fd) {
		if (errno != ENOENT)
			return fail(bpf_error_kind(errno), "cannot open " + path + ": " + bpf_error(errno));
		return false;
	}
	if (auto sound = check_shape(fd.get(), definition, path); !sound)
		return std::unexpected(sound.error());
	if (bpf_map__reuse_fd(definition, fd.get()) != 0)
		return fail(ErrorKind::internal, "cannot reuse " + path + ": " + bpf_error(errno));
	return true;
}

// 0: nothing is pinned, or a start has not come so far. The version stands first, whatever follows it.
std::uint32_t pinned_version(const std::string &directory)
{
	const Fd config(bpf_obj_get((directory + "/config").c_str()));
	const auto info = info_of<bpf_map_info>(config.get());
	if (info.id == 0)
		return 0;
	const std::uint32_t key = 0;
	std::vector<std::byte> value(std::max<std::size_t>(info.value_size, sizeof(std::uint32_t)));
	std::uint32_t version = 0;
	if (bpf_map_lookup_elem(config.get(), &key, value.data()) == 0)
		std::memcpy(&version, value.data(), sizeof(version));
	return version;
}

// By hand: libbpf 1.1 cannot change the size of the maps within a map.
Result<> create_flow_segments(const std::string &directory, int first_segment)
{
	const std::string path = directory + "/flow_segments";
	if (access(path.c_str(), F_OK) == 0)
		return {};
	LIBBPF_OPTS(bpf_map_create_opts, options, .inner_map_fd = static_cast<__u32>(first_segment));
	const Fd segments(bpf_map_create(BPF_MAP_TYPE_ARRAY_OF_MAPS, "flow_segments", sizeof(__u32),
					 sizeof(__u32), NW_FLOW_SEGMENTS, &options));
	if (!segments || bpf_obj_pin(segments.get(), path.c_str()) != 0)
		return fail(bpf_error_kind(errno), "cannot create " + path + ": " + bpf_error(errno));
	return {};
}

} // namespace

Result<> check_bpf_file_system(const std::string &directory)
{
	struct statfs info {};
	if (statfs(directory.c_str(), &info) != 0)
		return fail(ErrorKind::unavailable, "cannot read " + directory + ": " + std::strerror(errno));
	if (static_cast<unsigned long>(info.f_type) != BPF_FS_MAGIC)
		return fail(ErrorKind::invalid_argument,
			    directory + " is not on a bpf file system: `mount -t bpf bpf /sys/fs/bpf`, or "
					"set paths.bpffs");
	return {};
}

std::string pin_path(const std::string &directory, std::string_view prefix, std::string interface)
{
	std::ranges::replace(interface, '.', ':');
	return text(directory, '/', prefix, interface);
}

bool is_pin_of_ours(std::string_view name)
{
	if (name.starts_with("link_") || name.starts_with("xsks_") || name.starts_with("flow_table_") ||
	    name == "proxy_listeners")
		return true;
	const Object object(neuwerk_bpf__open(), neuwerk_bpf__destroy);
	return object && bpf_object__find_map_by_name(object->obj, std::string(name).c_str());
}

Result<> drop_other_version(const std::string &directory)
{
	const std::uint32_t version = pinned_version(directory);
	if (version == 0 || version == NW_ABI_VERSION)
		return {};
	if (version == 1)
		return convert_version_1(directory);
	log::warning(text("what is pinned in ", directory, " is of ABI version ", version,
			  ", this is version ", NW_ABI_VERSION,
			  ": it is replaced, and connections through this node must be re-established"));
	std::vector<std::filesystem::path> pins;
	for (const auto &entry : std::filesystem::directory_iterator(directory))
		if (const std::string name = entry.path().filename().string();
		    name != "config" && !name.starts_with("link_") && is_pin_of_ours(name))
			pins.push_back(entry.path());
	pins.emplace_back(directory + "/config"); // last: a start that is cut off here is made up for
	for (const auto &pin : pins)
		if (unlink(pin.c_str()) != 0)
			return fail(bpf_error_kind(errno),
				    "cannot remove " + pin.string() + ": " + bpf_error(errno));
	return {};
}

// Through the object file, for the types that bpftool shows.
Result<Fd> create_flow_segment(const std::string &path, std::uint32_t line_count)
{
	const Object object(neuwerk_bpf__open(), neuwerk_bpf__destroy);
	if (!object)
		return fail(ErrorKind::internal, "cannot open the XDP object: " + bpf_error(errno));
	bpf_program__set_autoload(object->progs.xsk_def_prog, false);
	bpf_map *segment = object->maps.flow_table, *map = nullptr;
	bpf_object__for_each_map(map, object->obj)
		bpf_map__set_autocreate(map, map == segment || bpf_map__is_internal(map));
	bpf_map__set_max_entries(segment, line_count);
	unlink(path.c_str());
	if (neuwerk_bpf__load(object.get()) != 0 || bpf_obj_pin(bpf_map__fd(segment), path.c_str()) != 0)
		return fail(bpf_error_kind(errno), "cannot create " + path + ": " + bpf_error(errno));
	return Fd(dup(bpf_map__fd(segment)));
}

Result<PinnedMaps> open_pinned_maps(const std::string &directory, const Sizes &sizes)
{
	if (auto made = make_directory(directory); !made)
		return std::unexpected(made.error());
	if (auto sound = check_bpf_file_system(directory); !sound)
		return std::unexpected(sound.error());
	const Object object(neuwerk_bpf__open(), neuwerk_bpf__destroy);
	if (!object)
		return fail(ErrorKind::internal, "cannot open the XDP object: " + bpf_error(errno));
	bpf_program__set_autoload(object->progs.xsk_def_prog, false);
	bpf_map__set_autocreate(object->maps.xsks_map, false);

	auto &defined = object->maps;
	bpf_map__set_autocreate(defined.flow_segments, false);
	bpf_map__set_max_entries(defined.policy_nodes, 2 * sizes.policy_nodes);
	bpf_map__set_max_entries(defined.policy_decisions, 2 * sizes.policy_decisions);
	bpf_map__set_max_entries(defined.flow_table, sizes.flow_lines);
	bpf_map__set_max_entries(defined.denials, denial_set_count());
	// An earlier version pinned these with fewer elements.
	for (const bpf_map *map : {defined.verdicts, defined.poller_verdicts, defined.buckets})
		if (auto grown = grow_pinned(directory + "/" + bpf_map__name(map), map); !grown)
			return std::unexpected(grown.error());
	std::vector<bpf_map *> missing;
	for (const MapRow &row : map_table()) {
		bpf_map *definition = bpf_object__find_map_by_name(object->obj, row.name);
		if (definition == defined.flow_segments)
			continue;
		auto reused = reuse_pinned(directory, definition);
		if (!reused)
			return std::unexpected(reused.error());
		if (!*reused)
			missing.push_back(definition);
	}
	if (neuwerk_bpf__load(object.get()) != 0)
		return fail(bpf_error_kind(errno), "cannot create the maps: " + bpf_error(errno));
	for (bpf_map *map : missing)
		if (bpf_map__pin(map, (directory + "/" + bpf_map__name(map)).c_str()) != 0)
			return fail(bpf_error_kind(errno), "cannot pin " + directory + "/" +
								   bpf_map__name(map) + ": " +
								   bpf_error(errno));
	return create_flow_segments(directory, bpf_map__fd(defined.flow_table)).and_then([&] {
		return PinnedMaps::open(directory, MapUser::neuwerkd);
	});
}

} // namespace neuwerk::dataplane
