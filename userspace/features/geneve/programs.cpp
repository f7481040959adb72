// Implements programs.h with libbpf.
#include "features/geneve/programs.h"

#include "base/files.h"
#include "base/text.h"
#include "dataplane/maps/bpf_error.h"
#include "dataplane/maps/bpf_info.h"

#include "geneve.skel.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <fcntl.h>
#include <net/if.h>

#include <memory>
#include <vector>

namespace neuwerk::geneve {

namespace {

// On the underlay, the filter follows that of the packet pipeline, which has priority 1.
constexpr std::uint32_t filter_priority = 2, filter_handle = 0x4e47;
constexpr std::uint32_t flows_per_new_flow = 4; // sets the sizes of the two smaller maps
constexpr const char *counters_pin = "/geneve_counters";
constexpr std::array pins = {"/geneve_flows", "/geneve_new", "/geneve_clients", counters_pin};

using dataplane::bpf_failure;

bpf_tc_hook hook_of(std::uint32_t ifindex, bpf_tc_attach_point direction)
{
	LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = static_cast<int>(ifindex), .attach_point = direction);
	return hook;
}

std::uint32_t attached_id(const bpf_tc_hook &hook)
{
	LIBBPF_OPTS(bpf_tc_opts, filter, .handle = filter_handle, .priority = filter_priority);
	return bpf_tc_query(&hook, &filter) == 0 ? filter.prog_id : 0;
}

Result<> ensure_filter(bpf_tc_hook hook, const Fd &program)
{
	if (const auto id = dataplane::info_of<bpf_prog_info>(program.get()).id;
	    id != 0 && attached_id(hook) == id)
		return {};
	LIBBPF_OPTS(bpf_tc_opts, filter, .prog_fd = program.get(), .flags = BPF_TC_F_REPLACE,
		    .handle = filter_handle, .priority = filter_priority);
	(void)bpf_tc_hook_create(&hook); // It usually exists.
	const int error = -bpf_tc_attach(&hook, &filter);
	if (error == EINVAL)
		return fail(ErrorKind::conflict,
			    text("the tunnel needs priority ", filter_priority,
				 " of the tc filters: give the other filter a higher number"));
	return error == 0 ? Result<>() : bpf_failure("add the tc filter of the tunnel", error);
}

// Removes the ingress filter from every interface but one.
Result<> detach_except(std::uint32_t kept_ifindex)
{
	const std::unique_ptr<struct if_nameindex, void (*)(struct if_nameindex *)> all(if_nameindex(),
											if_freenameindex);
	if (!all)
		return std::unexpected(system_error("list", "the network interfaces", errno));
	for (const struct if_nameindex *each = all.get(); each->if_index != 0; each++) {
		const bpf_tc_hook hook = hook_of(each->if_index, BPF_TC_INGRESS);
		if (each->if_index == kept_ifindex || attached_id(hook) == 0)
			continue;
		LIBBPF_OPTS(bpf_tc_opts, filter, .handle = filter_handle, .priority = filter_priority);
		if (const int error = -bpf_tc_detach(&hook, &filter); error != 0)
			return bpf_failure(text("remove the tc filter of the tunnel from ", each->if_name),
					   error);
	}
	return {};
}

// libbpf reuses or creates the pin. A map of another size is replaced: each flow's next packet fills it.
Result<> pin_map(bpf_map *map, const std::string &bpffs)
{
	const std::string path = text(bpffs, '/', bpf_map__name(map));
	const auto info = dataplane::info_of<bpf_map_info>(Fd(bpf_obj_get(path.c_str())).get());
	if (info.id != 0 &&
	    (info.max_entries != bpf_map__max_entries(map) || info.value_size != bpf_map__value_size(map)))
		unlink(path.c_str());
	const int error = -bpf_map__set_pin_path(map, path.c_str());
	return error == 0 ? Result<>() : bpf_failure("use " + path, error);
}

Fd duplicate(const bpf_program *program)
{
	return Fd(fcntl(bpf_program__fd(program), F_DUPFD_CLOEXEC, 0));
}

} // namespace

Result<> Programs::load(const nw_geneve_settings &settings)
{
	const std::unique_ptr<geneve_bpf, void (*)(geneve_bpf *)> object(geneve_bpf__open(),
									 geneve_bpf__destroy);
	if (!object)
		return bpf_failure("open the programs of the tunnel", errno);
	object->rodata->nw_geneve = settings;
	const auto &maps = object->maps;
	bpf_map__set_max_entries(maps.geneve_flows, flow_count_);
	for (bpf_map *map : {maps.geneve_new, maps.geneve_clients})
		bpf_map__set_max_entries(map, flow_count_ / flows_per_new_flow);
	for (bpf_map *map : {maps.geneve_flows, maps.geneve_new, maps.geneve_clients, maps.geneve_counters})
		NW_TRY(pin_map(map, bpffs_));
	const int error = -geneve_bpf__load(object.get());
	if (error == EACCES) // A missing privilege is EPERM.
		return fail(ErrorKind::unavailable,
			    "the kernel's verifier refuses the programs of the tunnel");
	if (error != 0)
		return bpf_failure("load the programs of the tunnel", error);
	in_ = duplicate(object->progs.nw_geneve_in);
	out_ = duplicate(object->progs.nw_geneve_out);
	return detach_except(settings.underlay_ifindex).transform([&] { loaded_ = settings; });
}

// The egress filter comes first, so that each packet that is received can be answered.
Result<> Programs::attach(const nw_geneve_settings &settings)
{
	if (!loaded_ || std::memcmp(&*loaded_, &settings, sizeof settings) != 0)
		NW_TRY(load(settings));
	NW_TRY(ensure_filter(hook_of(settings.tunnel_ifindex, BPF_TC_EGRESS), out_));
	return ensure_filter(hook_of(settings.underlay_ifindex, BPF_TC_INGRESS), in_);
}

Counters read_counters(const std::string &bpffs)
{
	static const int cpu_count = libbpf_num_possible_cpus();
	Counters sums{};
	const Fd map(bpf_obj_get((bpffs + counters_pin).c_str()));
	if (cpu_count < 1 ||
	    dataplane::info_of<bpf_map_info>(map.get()).value_size != sizeof(nw_geneve_counter))
		return sums;
	std::vector<nw_geneve_counter> per_cpu(static_cast<std::size_t>(cpu_count));
	for (std::uint32_t outcome = 0; outcome < sums.size(); outcome++) {
		if (bpf_map_lookup_elem(map.get(), &outcome, per_cpu.data()) != 0)
			continue;
		for (const nw_geneve_counter &counter : per_cpu) {
			sums[outcome].packets += counter.packets;
			if (counter.last.time_ns > sums[outcome].last.time_ns)
				sums[outcome].last = counter.last;
		}
	}
	return sums;
}

bool has_pins(const std::string &bpffs)
{
	return access((bpffs + counters_pin).c_str(), F_OK) == 0;
}

// Only a BPF object is unlinked, so a wrong paths.bpffs deletes no ordinary file.
Result<> remove_programs(const std::string &bpffs)
{
	return detach_except(0).transform([&] {
		for (const char *pin : pins)
			if (const std::string path = bpffs + pin; Fd(bpf_obj_get(path.c_str())))
				unlink(path.c_str());
	});
}

} // namespace neuwerk::geneve
