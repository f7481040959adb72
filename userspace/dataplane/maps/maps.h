// Lists the pinned maps of bpf/maps.h, and opens them for neuwerkd or the poller.
#pragma once

#include "base/fd.h"
#include "base/result.h"

#include <cstddef>
#include <memory>
#include <span>
#include <string>

// `value` is the type that user space maps into memory, or void. `poller` is the poller's Access.
// `programs` says which Programs use the pinned map; the others get a private one.
// clang-format off
//        name              value              poller  programs
#define NW_PINNED_MAPS(X)                                       \
	X(config,           nw_config,         write,  all)     \
	X(policy_active,    nw_policy_active,  read,   all)     \
	X(policy_nodes,     nw_policy_node,    read,   all)     \
	X(policy_decisions, nw_decision,       read,   all)     \
	X(flow_table,       nw_flow_line,      write,  ports)   \
	X(flow_segments,    void,              none,   ports)   \
	X(flow_tags,        __u64,             write,  ports)   \
	X(next_hops,        nw_next_hop,       write,  ports)   \
	X(tx_ports,         void,              none,   none)    \
	X(verdicts,         void,              none,   ports)   \
	X(poller_verdicts,  nw_verdict_count,  write,  ports)   \
	X(buckets,          void,              none,   ports)   \
	X(events,           void,              write,  ports)   \
	X(frames,           void,              write,  all)     \
	X(frame_rings,      void,              write,  all)     \
	X(denials,          nw_denial_set,     write,  ports)   \
	X(blocks,           void,              none,   all)     \
	X(address_sets,     void,              none,   all)     \
	X(grants,           __u64,             read,   all)     \
	X(ipv6_config,      nw_ipv6_config,    read,   all)     \
	X(ipv6_neighbours,  nw_address,        write,  all)     \
	X(gateway_policy,   nw_gateway_policy, read,   all)     \
	X(nat_config,       nw_nat_config,     read,   all)     \
	X(slow_path,        nw_slow_path,      write,  ports)   \
	X(host_rules,       nw_host_rules,     read,   all)     \
	X(host_requests,    void,              none,   ports)   \
	X(proxy_config,     nw_proxy_config,   read,   all)
// clang-format on

namespace neuwerk::dataplane {

enum class Access { none, read, write };
enum class Programs { none, ports, all }; // `all` includes the dry run
enum class MapUser { neuwerkd, poller };

// Owns the file descriptor of a map, and the mapping of its memory.
class Map {
public:
	// `value_bytes` is 0 for a map that is not mapped. With Access::read, the descriptor is closed,
	// because it would allow writes.
	[[nodiscard]] static Result<Map> adopt(Fd fd, const std::string &name, std::size_t value_bytes,
					       Access access = Access::write);
	[[nodiscard]] static Result<Map> open(const std::string &path, std::size_t value_bytes = 0,
					      Access access = Access::write);
	// Also accepts the shorter value of an earlier version, in a map with one element. The rest of its
	// last page reads as zeros.
	[[nodiscard]] static Result<Map> open_extended(const std::string &path, std::size_t value_bytes,
						       Access access);

	[[nodiscard]] int fd() const
	{
		return fd_.get();
	}
	template <typename T>
	[[nodiscard]] T *as() const
	{
		return static_cast<T *>(memory_.get());
	}
	template <typename T>
	[[nodiscard]] std::span<T> elements() const
	{
		return {as<T>(), memory_bytes_ / sizeof(T)};
	}

private:
	Fd fd_;
	std::shared_ptr<void> memory_;
	std::size_t memory_bytes_ = 0;
};

struct PinnedMaps {
#define NW_MAP_MEMBER(name, value, poller, programs) Map name;
	NW_PINNED_MAPS(NW_MAP_MEMBER)
#undef NW_MAP_MEMBER

	// Fails with unavailable if neuwerkd has not created a map yet.
	[[nodiscard]] static Result<PinnedMaps> open(const std::string &directory, MapUser user);
};

struct MapRow {
	const char *name;
	Map PinnedMaps::*member;
	std::size_t value_bytes;
	Access poller;
	Programs programs;
};
[[nodiscard]] std::span<const MapRow> map_table();

} // namespace neuwerk::dataplane
