// Applies a plan to one data port.
#include "dataplane/publish/port.h"

#include "base/log.h"
#include "base/text.h"
#include "dataplane/nic/attachments.h"
#include "dataplane/maps/bpf_error.h"

#include <bpf/bpf.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <utility>

namespace neuwerk::dataplane {

namespace {

// XDP reads the MAC for every frame meanwhile, so it is written with as few stores as possible.
void set_mac(nw_port &entry, const std::array<std::uint8_t, 6> &mac)
{
	if (std::memcmp(entry.mac, mac.data(), mac.size()) == 0)
		return;
	std::uint32_t head = 0;
	std::uint16_t tail = 0;
	std::memcpy(&head, mac.data(), sizeof(head));
	std::memcpy(&tail, mac.data() + sizeof(head), sizeof(tail));
	static_assert(offsetof(nw_port, mac) % sizeof(head) == 0 && sizeof(nw_port) % sizeof(head) == 0);
	__atomic_store_n(reinterpret_cast<std::uint32_t *>(entry.mac), head, __ATOMIC_RELAXED);
	__atomic_store_n(reinterpret_cast<std::uint16_t *>(entry.mac + sizeof(head)), tail, __ATOMIC_RELEASE);
}

std::uint8_t flags_of(const PortSpec &port, const Nic &nic, bool is_generic)
{
	if (nic.is_layer3)
		return NW_PORT_GENERIC | NW_PORT_LAYER3;
	if (is_generic)
		return NW_PORT_GENERIC;
	return port.zero_copy ? NW_PORT_ZERO_COPY : 0;
}

// The kernel clears the devmap slot of a device that is removed.
Result<> set_redirect_target(const PinnedMaps &maps, std::uint32_t port, const std::string &name,
			     std::uint32_t interface)
{
	if (port >= NW_NATIVE_PORT_LIMIT)
		return {};
	bpf_devmap_val target{};
	if (bpf_map_lookup_elem(maps.tx_ports.fd(), &port, &target) == 0 && target.ifindex == interface)
		return {};
	target = {};
	target.ifindex = interface;
	if (bpf_map_update_elem(maps.tx_ports.fd(), &port, &target, 0) != 0)
		return fail(ErrorKind::unavailable,
			    "interface " + name + ": cannot be a redirect target: " + bpf_error(errno));
	return {};
}

// An earlier configuration may have had the interface in another place.
void publish_ifindex(nw_config &config, std::uint8_t port, std::uint32_t ifindex)
{
	std::atomic_ref(config.port[port].ifindex).store(ifindex, std::memory_order_release);
	config.port_hint[ifindex % NW_PORT_HINTS] = port;
	for (nw_port &other : config.port)
		if (other.ifindex == ifindex && &other != &config.port[port])
			other.ifindex = 0;
}

} // namespace

bool Port::inspect()
{
	auto now = inspect_nic(port().interface, nic_);
	if (!now)
		return false;
	if (nic_ && nic_->index != now->index) {
		old_settings_.clear();
		is_lro_stuck_ = false;
	} else if (nic_ && now->driver == "veth" && kind_ != ProgramKind::generic && nic_->xdp && now->xdp &&
		   nic_->xdp->transmits && !now->xdp->transmits) {
		log::warning(
			text("interface ", now->name,
			     ": its peer no longer accepts frames from XDP: native mode needs GRO there"));
	}
	nic_ = std::move(now);
	return true;
}

// A change of one setting may change what the driver offers, so nothing is taken from the last inspection.
void Port::inspect_after_change()
{
	if (auto now = inspect_nic(port().interface)) {
		now->native_failure = nic_->native_failure;
		nic_ = std::move(now);
	}
}

void Port::recall_native_failure(const PinnedMaps &maps)
{
	const nw_port &entry = maps.config.as<nw_config>()->port[index_];
	if (nic_ && entry.native_failed && entry.ifindex == nic_->index && entry.mtu_bytes == nic_->mtu_bytes)
		nic_->native_failure = "the driver refused it at an earlier start";
}

Result<> Port::change_settings(const PortPlan &plan, bool is_generic)
{
	bool is_changed = false;
	std::vector<NicSetting> changes = plan.changes;
	if (is_generic)
		std::ranges::copy(big_tcp_changes(*nic_), std::back_inserter(changes));
	for (const NicSetting &change : changes) {
		const bool is_optional = is_generic && change.name == setting_lro;
		if (is_optional && is_lro_stuck_)
			continue;
		const auto value = read_setting(change.interface, change.name);
		if (!value || *value == change.value) // Some drivers change several offloads together.
			continue;
		const NicSetting old{change.interface, change.name, *value};
		spec_.remember(old);
		is_changed = true;
		if (auto written = write_setting(change); !written) {
			if (!is_optional)
				return written;
			log::warning(written.error().what);
			is_lro_stuck_ = true;
			continue;
		}
		if (change.name != setting_lro &&
		    std::ranges::count(old_settings_, old.name, &NicSetting::name) == 0)
			old_settings_.push_back(old);
		log::info(text("interface ", change.interface, ": changed ", change.name, " from ", *value,
			       " to ", change.value));
	}
	if (!plan.mtu_warning.empty())
		log::warning(plan.mtu_warning);
	if (is_changed)
		inspect_after_change();
	return {};
}

void Port::revert_settings()
{
	for (const NicSetting &old : old_settings_)
		if (const auto written = write_setting(old); !written)
			log::warning(written.error().what);
	if (!old_settings_.empty())
		inspect_after_change();
	old_settings_.clear();
}

Result<> Port::load(ProgramKind kind, PortPrograms &programs)
{
	if (program_ && kind == kind_)
		return {};
	return programs.load(port().interface, index_, kind).transform([&](Fd program) {
		program_ = std::move(program);
		capture_program_.reset();
		kind_ = kind;
	});
}

Result<> Port::start_capture(Fd program)
{
	return replace_program(spec_.bpffs, *nic_, program_, program).transform([&] {
		capture_program_ = std::move(program);
	});
}

// After a failure, the next apply() attaches the usual program.
void Port::stop_capture()
{
	if (const Fd capturing = std::move(capture_program_))
		if (const auto replaced = replace_program(spec_.bpffs, *nic_, capturing, program_); !replaced)
			log::warning(text("interface ", port().interface, ": ", replaced.error().what));
}

Result<Attached> Port::attach_natively(bool is_multi_buffer)
{
	auto attached = NW_TRY(attach_native(spec_.bpffs, *nic_, active_program()));
	// Some drivers transmit frames from other ports only while they have a program.
	const auto now = attached == Attached::already || port().side == NW_SIDE_BOTH
				 ? std::nullopt
				 : inspect_nic(port().interface);
	if (const std::string obstacle = now ? transmit_obstacle(*now, is_multi_buffer) : "";
	    !obstacle.empty()) {
		if (now->driver != "veth") // A veth depends on its peer, which may be set up later.
			return fail(ErrorKind::unavailable, obstacle);
		log::warning(
			text("interface ", now->name, ": ", obstacle,
			     ", so packets that XDP sends there are lost: use `mode: auto`, or at its peer, "
			     "`ethtool -K eth0 gro off; ethtool -K eth0 gro on`"));
	}
	return attached;
}

std::unexpected<Error> Port::refused(const Error &error, bool is_generic)
{
	if (error.kind == ErrorKind::conflict) // The message names the port.
		return std::unexpected(error);
	// The device may have disappeared meanwhile, which says nothing about its driver.
	const auto now = inspect_nic(port().interface, nic_);
	if (!is_generic && error.kind == ErrorKind::unavailable && now && now->index == nic_->index)
		nic_->native_failure = error.what;
	return fail(error.kind, text("interface ", port().interface, ": ", error.what));
}

Result<Attached> Port::attach(ProgramKind kind, PortPrograms &programs)
{
	NW_TRY(load(kind, programs));
	const bool is_generic = kind == ProgramKind::generic;
	auto attached = is_generic ? attach_generic(spec_.bpffs, *nic_, active_program())
				   : attach_natively(kind == ProgramKind::multi_buffer);
	return attached ? attached : refused(attached.error(), is_generic);
}

Result<bool> Port::apply(const PortPlan &plan, bool is_generic, PortPrograms &programs)
{
	nw_config &config = *programs.maps.config.as<nw_config>();
	nw_port &entry = config.port[index_];
	if (!plan.problem.empty())
		return fail(ErrorKind::invalid_argument, plan.problem);
	if (auto changed = change_settings(plan, is_generic); !changed)
		return refused(changed.error(), is_generic);
	entry.mtu_bytes = static_cast<std::uint16_t>(nic_->mtu_bytes);
	entry.meets_partial = receives_partial_checksums(*nic_);
	entry.native_failed = !nic_->native_failure.empty();
	set_mac(entry, nic_->mac);
	const ProgramKind native = plan.is_multi_buffer ? ProgramKind::multi_buffer : ProgramKind::native;
	const ProgramKind kind = is_generic ? ProgramKind::generic : native;
	const bool was_serving = program_ && kind == kind_ && entry.ifindex == nic_->index;
	NW_TRY(set_redirect_target(programs.maps, index_, port().interface, nic_->index));
	const Attached attached = programs.is_loading() ? Attached::already : NW_TRY(attach(kind, programs));
	if (attached != Attached::already && was_serving)
		log::warning(text("interface ", nic_->name,
				  ": the program had been removed and is attached again",
				  is_generic ? ", or another filter had displaced it" : ""));
	if (const std::string warning =
		    is_generic ? tcx_warning(nic_->name, nic_->index) : plan.native_warning;
	    std::exchange(mode_warning_, warning) != warning && !warning.empty())
		log::warning(warning);
	// This comes last, because the next poller binds its sockets by these two fields.
	const std::uint8_t flags = flags_of(port(), *nic_, is_generic);
	const bool is_new = (entry.ifindex != nic_->index && !nic_->is_layer3) || entry.flags != flags ||
			    attached == Attached::over_default_program;
	entry.flags = flags;
	publish_ifindex(config, index_, nic_->index);
	config.trunk_tag[index_] = plan.trunk_tag;
	return is_new;
}

} // namespace neuwerk::dataplane
