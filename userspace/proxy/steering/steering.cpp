// Loads and pins the sk_lookup program with libbpf.
#include "proxy/steering/steering.h"

#include "abi/proxy.h"
#include "base/text.h"
#include "dataplane/maps/bpf_error.h"
#include "policy/model/abi_address.h"

#include "steer.skel.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <fcntl.h>
#include <netinet/in.h>

#include <atomic>
#include <cerrno>

namespace neuwerk::steering {

namespace {

using dataplane::bpf_failure;
using dataplane::Map;

std::string link_path(const std::string &bpffs)
{
	return bpffs + "/proxy_link";
}

void set_steering(const Map &config, bool is_on)
{
	std::atomic_ref(config.as<nw_proxy_config>()->is_steering).store(is_on ? 1 : 0);
}

// Returns no descriptor if the pin is missing or the link is detached.
Fd attached_link(const std::string &bpffs)
{
	Fd link(bpf_obj_get(link_path(bpffs).c_str()));
	bpf_link_info info{};
	__u32 bytes = sizeof info;
	if (!link || bpf_obj_get_info_by_fd(link.get(), &info, &bytes) != 0 || info.netns.netns_ino == 0)
		return {};
	return link;
}

Result<Fd> load_program(const std::string &bpffs)
{
	const std::unique_ptr<steer_bpf, void (*)(steer_bpf *)> object(steer_bpf__open(), steer_bpf__destroy);
	if (!object)
		return bpf_failure("open the sk_lookup object");
	bpf_map *map = nullptr;
	bpf_object__for_each_map(map, object->obj) bpf_map__set_autocreate(map, bpf_map__is_internal(map));
	const auto &maps = object->maps;
	for (bpf_map *shared : {maps.config, maps.ipv6_config, maps.proxy_config, maps.proxy_listeners}) {
		const std::string path = text(bpffs, '/', bpf_map__name(shared));
		bpf_map__set_autocreate(shared, true);
		if (bpf_map__set_pin_path(shared, path.c_str()) != 0) // libbpf reuses or creates the pin.
			return bpf_failure("use " + path);
	}
	const int error = -steer_bpf__load(object.get());
	if (error == EACCES) // A missing privilege is EPERM.
		return fail(ErrorKind::unavailable, "the kernel's verifier refuses the sk_lookup program");
	if (error != 0)
		return bpf_failure("load the sk_lookup program");
	return Fd(fcntl(bpf_program__fd(object->progs.nw_steer), F_DUPFD_CLOEXEC, 0));
}

} // namespace

Steering::Steering(std::string bpffs, Map config) : bpffs_(std::move(bpffs)), config_(std::move(config)) {}

Result<Steering> Steering::open(const std::string &bpffs, std::span<const std::uint16_t> http_ports,
				bool answers_forbidden)
{
	return Map::open(bpffs + "/proxy_config", sizeof(nw_proxy_config)).transform([&](Map &&map) {
		for (std::size_t i = 0; i < NW_HTTP_PORT_LIMIT; i++)
			map.as<nw_proxy_config>()->http_port_be[i] =
				i < http_ports.size() ? htons(http_ports[i]) : 0;
		map.as<nw_proxy_config>()->answers_forbidden = answers_forbidden;
		return Steering(bpffs, std::move(map));
	});
}

Result<> Steering::attach()
{
	const Fd pinned = attached_link(bpffs_);
	if (pinned && has_own_program_)
		return {};
	if (!pinned)
		set_steering(config_, false);
	const auto program = NW_TRY(load_program(bpffs_));
	if (pinned && bpf_link_update(pinned.get(), program.get(), nullptr) != 0)
		return bpf_failure("replace the sk_lookup program");
	if (!pinned) {
		const Fd network(::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC));
		const Fd link(bpf_link_create(program.get(), network.get(), BPF_SK_LOOKUP, nullptr));
		if (!link)
			return bpf_failure("attach the sk_lookup program");
		unlink(link_path(bpffs_).c_str());
		if (bpf_obj_pin(link.get(), link_path(bpffs_).c_str()) != 0)
			return bpf_failure("pin " + link_path(bpffs_));
	}
	has_own_program_ = true;
	return {};
}

void Steering::set_dns_listeners(std::span<const Endpoint> listeners)
{
	for (std::size_t i = 0; i < NW_DNS_LISTENER_LIMIT; i++) {
		const Endpoint listener = i < listeners.size() ? listeners[i] : Endpoint();
		config_.as<nw_proxy_config>()->dns_listener[i] = {model::to_abi(listener.address),
								  listener.port, 0};
	}
}

Result<> Steering::install(const SteeredPorts &ports)
{
	NW_TRY(attach());
	NW_TRY(route_locally(ports));
	set_steering(config_, true);
	return {};
}

bool Steering::is_installed() const
{
	return access(link_path(bpffs_).c_str(), F_OK) == 0 ||
	       config_.as<nw_proxy_config>()->is_steering != 0;
}

Result<> uninstall(const std::string &bpffs)
{
	if (const auto config = Map::open(bpffs + "/proxy_config", sizeof(nw_proxy_config)))
		set_steering(*config, false);
	NW_TRY(route_locally({}));
	if (const Fd link = attached_link(bpffs); link && bpf_link_detach(link.get()) != 0)
		return bpf_failure("detach the sk_lookup program");
	// Only a BPF object is unlinked, so a wrong paths.bpffs deletes no ordinary file.
	for (const std::string &pin : {link_path(bpffs), bpffs + "/proxy_listeners"})
		if (Fd(bpf_obj_get(pin.c_str())))
			unlink(pin.c_str());
	return {};
}

} // namespace neuwerk::steering
