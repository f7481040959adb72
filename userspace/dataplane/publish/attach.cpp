// Implements attach.h with libbpf.
#include "dataplane/publish/attach.h"

#include "base/text.h"
#include "dataplane/maps/bpf_error.h"
#include "dataplane/maps/bpf_info.h"
#include "dataplane/nic/attachments.h"
#include "dataplane/nic/plan.h"
#include "dataplane/publish/pinned_maps.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <linux/if_link.h>
#include <net/if.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <memory>

namespace neuwerk::dataplane {

namespace {

constexpr std::string_view link_prefix = "link_", tc_prefix = "tc_";

// The ifindex is 0 if the pin or its interface is missing.
bpf_link_info pinned_link(const std::string &path)
{
	return info_of<bpf_link_info>(Fd(bpf_obj_get(path.c_str())).get());
}

Result<> pin(const Fd &object, const std::string &path)
{
	unlink(path.c_str());
	if (bpf_obj_pin(object.get(), path.c_str()) != 0)
		return fail(ErrorKind::unavailable, text("cannot pin ", path, ": ", bpf_error(errno)));
	return {};
}

// Without the explicit detach, the program would stay for an RCU grace period after its pin is gone.
Result<> remove_link(const std::string &path)
{
	const Fd link(bpf_obj_get(path.c_str()));
	if (info_of<bpf_link_info>(link.get()).xdp.ifindex != 0 && bpf_link_detach(link.get()) != 0)
		return fail(bpf_error_kind(errno), text("cannot detach ", path, ": ", bpf_error(errno)));
	unlink(path.c_str());
	return {};
}

// The interface may have been renamed, so its filter is also found by the id of the program. The other
// ports share that program, but have their own pins.
Result<> remove_filter(const std::string &directory, const std::string &interface)
{
	const std::string path = pin_path(directory, tc_prefix, interface);
	const std::uint32_t id = info_of<bpf_prog_info>(Fd(bpf_obj_get(path.c_str())).get()).id;
	if (id == 0)
		return {};
	const std::unique_ptr<struct if_nameindex, void (*)(struct if_nameindex *)> all(if_nameindex(),
											if_freenameindex);
	for (const auto *each = all.get(); each && each->if_name; each++)
		if (each->if_name == interface ||
		    (access(pin_path(directory, tc_prefix, each->if_name).c_str(), F_OK) != 0 &&
		     tc_program_id(each->if_index) == id))
			NW_TRY(detach_tc_program(each->if_index));
	unlink(path.c_str());
	return {};
}

// Returns whether the interface has libxdp's default program although it is one of our ports.
bool has_default_program(const std::string &directory, const Nic &nic, const XdpAttachment &xdp)
{
	const auto is_pinned = [&](std::string_view prefix) {
		return access(pin_path(directory, prefix, nic.name).c_str(), F_OK) == 0;
	};
	return xdp.may_be_ours && (is_pinned(link_prefix) || is_pinned(tc_prefix)) &&
	       pinned_link(pin_path(directory, link_prefix, nic.name)).xdp.ifindex != nic.index;
}

Attached remove_default_program(const std::string &directory, const Nic &nic)
{
	const XdpAttachment xdp = xdp_attachment(nic.index);
	const bool is_removed =
		has_default_program(directory, nic, xdp) &&
		bpf_xdp_detach(static_cast<int>(nic.index),
			       xdp.is_native ? XDP_FLAGS_DRV_MODE : XDP_FLAGS_SKB_MODE, nullptr) == 0;
	return is_removed ? Attached::over_default_program : Attached::now;
}

// Only `unavailable` means that the driver refuses. A race with another program or with a veth's peer passes.
std::unexpected<Error> attach_failure(const Nic &nic, int error)
{
	const std::string what = "cannot attach XDP: " + bpf_error(error);
	if (error == EBUSY || error == EEXIST)
		return fail(ErrorKind::conflict, text("interface ", nic.name, ": ", what));
	return fail(error == ENOTCONN || error == ENODEV ? ErrorKind::not_found : bpf_error_kind(error),
		    what);
}

} // namespace

Result<> check_unoccupied(const std::string &directory, const Nic &nic)
{
	if (pinned_link(pin_path(directory, link_prefix, nic.name)).xdp.ifindex == nic.index)
		return {};
	const XdpAttachment xdp = xdp_attachment(nic.index);
	if (xdp.program_id == 0 || has_default_program(directory, nic, xdp))
		return {};
	return fail(ErrorKind::conflict, occupied_problem(nic.name, xdp.program_id));
}

Fd native_program(const std::string &directory, const std::string &interface)
{
	return Fd(bpf_prog_get_fd_by_id(pinned_link(pin_path(directory, link_prefix, interface)).prog_id));
}

Fd generic_program(const std::string &directory, const std::string &interface)
{
	return Fd(bpf_obj_get(pin_path(directory, tc_prefix, interface).c_str()));
}

Result<Attached> attach_native(const std::string &directory, const Nic &nic, const Fd &program)
{
	const std::string path = pin_path(directory, link_prefix, nic.name);
	const Fd pinned(bpf_obj_get(path.c_str()));
	if (const auto link = info_of<bpf_link_info>(pinned.get()); link.xdp.ifindex == nic.index) {
		if (link.prog_id == info_of<bpf_prog_info>(program.get()).id)
			return Attached::already;
		// Earlier releases used the kernel's generic XDP hook, and a link cannot change its hook.
		if (xdp_attachment(nic.index).is_native) {
			if (bpf_link_update(pinned.get(), program.get(), nullptr) != 0)
				return fail(bpf_error_kind(errno),
					    "cannot replace the XDP program: " + bpf_error(errno));
			return Attached::now;
		}
		NW_TRY(remove_link(path));
	}
	NW_TRY(check_unoccupied(directory, nic));
	const Attached attached = remove_default_program(directory, nic);
	LIBBPF_OPTS(bpf_link_create_opts, options, .flags = XDP_FLAGS_DRV_MODE);
	const Fd link(bpf_link_create(program.get(), static_cast<int>(nic.index), BPF_XDP, &options));
	if (!link)
		return attach_failure(nic, errno);
	NW_TRY(pin(link, path));
	NW_TRY(remove_filter(directory, nic.name));
	return attached;
}

Result<Attached> attach_generic(const std::string &directory, const Nic &nic, const Fd &program)
{
	if (tc_program_id(nic.index) == info_of<bpf_prog_info>(program.get()).id &&
	    is_tc_filter_first(nic.index))
		return Attached::already;
	// The pin comes first, so that `uninstall` finds every filter.
	NW_TRY(pin(program, pin_path(directory, tc_prefix, nic.name)));
	NW_TRY(attach_tc_program(nic.index, program.get()));
	NW_TRY(remove_link(pin_path(directory, link_prefix, nic.name)));
	return remove_default_program(directory, nic);
}

Result<> replace_program(const std::string &directory, const Nic &nic, const Fd &from, const Fd &to)
{
	const std::uint32_t id = info_of<bpf_prog_info>(from.get()).id;
	if (xdp_attachment(nic.index).program_id == id)
		return attach_native(directory, nic, to).transform([](Attached) {});
	if (tc_program_id(nic.index) == id)
		return attach_generic(directory, nic, to).transform([](Attached) {});
	return {};
}

Result<> detach_all_except(const std::string &directory, std::span<const PortSpec> ports)
{
	std::error_code code;
	const std::filesystem::directory_iterator listing(directory, code);
	for (const auto &entry : std::vector(begin(listing), end(listing))) {
		const std::string name = entry.path().filename();
		std::string interface = name.substr(name.find('_') + 1);
		std::ranges::replace(interface, ':', '.');
		if (std::ranges::count(ports, interface, &PortSpec::interface) > 0)
			continue;
		Result<> removed;
		if (name.starts_with(link_prefix))
			removed = remove_link(entry.path());
		else if (name.starts_with(tc_prefix))
			removed = remove_filter(directory, interface);
		if (!removed)
			return removed;
	}
	return {};
}

} // namespace neuwerk::dataplane
