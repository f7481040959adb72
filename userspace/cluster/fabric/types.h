// Defines the types of a fabric: members, routes, settings, events, and the host that provides time and
// sockets.
#pragma once

#include "base/clock.h"
#include "base/ip.h"

#include <bitset>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::fabric {

using NodeId = std::uint64_t; // the first 8 bytes of the SHA-256 of its public key
using KeyId = std::uint32_t;  // 24 bits; names a shared key within one fabric

inline constexpr std::size_t member_limit_count = 4096; // with those that are down
inline constexpr std::size_t shared_key_limit_count = 4;
inline constexpr std::size_t label_limit_bytes = 64; // names, zones, releases, topics
inline constexpr std::size_t datagram_limit_bytes = 1400;
inline constexpr std::size_t frame_limit_bytes = 2 << 20;
inline constexpr std::size_t key_limit_bytes = 512;
inline constexpr std::size_t value_limit_bytes = 16 << 10;
inline constexpr std::size_t event_limit_bytes = 768; // subject and payload: it fits a broadcast
inline constexpr std::size_t about_limit_bytes = 256;
inline constexpr std::size_t direct_limit_bytes = frame_limit_bytes - 1024;
inline constexpr std::chrono::hours event_retention{24};
inline constexpr std::int64_t clock_lead_limit_ms = 60'000;

enum class TransportKind { datagram, stream };

struct Route {
	Endpoint endpoint;
	TransportKind way = TransportKind::datagram;
	std::uint64_t connection = 0; // the host's name for a stream that is open; 0: any to the endpoint
};

// The additions that SWIM needs on real networks, numbered as in docs/internals/fabric.md. Each has a test
// that fails without it.
enum class Duty {
	refutations,      // F1
	second_ping,      // F2
	standstill,       // F3
	seeds,            // F4
	state_exchange,   // F5
	rejoin,           // F6
	generation,       // F7
	twins,            // F8
	broadcast_push,   // F9
	broadcast_repair, // F10
	renames,          // F11
	member_limit,     // F12
	count
};

struct MapSettings {
	std::string name;
	// The maximum lifetime of entries and tombstones. A deleted entry never returns, however long a
	// member was offline. It must be the same on every member.
	std::chrono::milliseconds max_lifetime = std::chrono::hours(24);
	// Beyond either limit, every member evicts the oldest writes.
	std::size_t limit_count = 100'000;
	std::size_t limit_bytes = 64 << 20;
	bool is_secret = false; // never compressed, because the frame size would leak content
	// The map is replicated only within this member's zone, and startup does not wait for it.
	bool is_zonal = false;
	bool reports_deletions = false; // to Listener::on_deletion()
};

// A hybrid logical clock value: wall clock milliseconds, then a 16-bit counter.
using Stamp = std::uint64_t;

[[nodiscard]] constexpr Stamp stamp_at(std::int64_t wall_ms)
{
	return wall_ms < 0 ? 0 : static_cast<Stamp>(wall_ms) << 16;
}

[[nodiscard]] constexpr std::int64_t wall_ms_of(Stamp stamp)
{
	return static_cast<std::int64_t>(stamp >> 16);
}

struct Tombstone {
	std::string map, key;
	Stamp stamp = 0;
	NodeId origin = 0;
};

struct NodeKey {
	std::string public_key; // Ed25519
	std::string private_pkcs8;
	std::uint32_t generation = 0; // higher at every start
};

struct Settings {
	std::string fabric;
	std::vector<std::string> shared_keys; // 32 bytes each; the first is the primary
	NodeKey node_key;
	NodeKey event_key; // signs guarded events, and may be that of several nodes; empty: the node key
	Endpoint endpoint; // as others reach it
	std::string name, zone, release;
	std::string about;                 // others read it in this member's record
	bool requires_same_release = true; // major and minor
	std::vector<Endpoint> seeds;
	bool uses_datagrams = true;
	bool compresses = true;
	std::vector<MapSettings> maps;
	std::bitset<static_cast<std::size_t>(Duty::count)> neglected; // by the simulator only

	[[nodiscard]] bool does(Duty duty) const
	{
		return !neglected[static_cast<std::size_t>(duty)];
	}
};

enum class MemberState { alive, suspect, down };

struct Member {
	NodeId node = 0;
	std::uint32_t generation = 0;
	Endpoint endpoint;
	MemberState state = MemberState::alive;
	// From its signed record; empty until its hello arrives.
	std::string public_key, name, zone, release, about;
	std::vector<KeyId> key_ids;            // the primary first
	std::optional<Duration> silence;       // since its last frame
	std::optional<Address> source;         // of its last datagram; NAT makes it differ from the endpoint
	std::optional<bool> answers_datagrams; // false: it answers pings only over a stream
};

struct Event {
	std::string topic, subject, payload;
	// Filled in by the fabric:
	std::string signer; // public key
	std::int64_t emitted_ms = 0;
	std::uint64_t stamp = 0; // above all that its emitter had seen; emit() takes it as a minimum
	std::string record;      // as it was signed, for Fabric::restore()
};

// Any holder of the shared key may emit the unguarded topics.
[[nodiscard]] inline bool is_guarded(std::string_view topic)
{
	return !topic.starts_with("custom.") && topic != "session.revoked";
}

struct Notice {
	enum class Kind {
		up,
		down,
		renamed,   // restarted, or back after it was declared down
		rejoined,  // this member was declared down, and goes on
		refused,   // we refused a member, or it refused us
		duplicate, // another process has our node key; see Status::has_stopped
	};
	Kind kind;
	NodeId node;
	std::string reason;
};

struct Counters {
	std::uint64_t malformed = 0;
	std::uint64_t foreign = 0;        // of another fabric, or under a key that is not in the ring
	std::uint64_t unknown_sender = 0; // this process has no hello from it
	std::uint64_t unauthentic = 0;
	std::uint64_t replayed = 0;
	std::uint64_t refused_records = 0;
	std::uint64_t refused_entries = 0;
	std::uint64_t ahead_of_clock = 0; // messages and entries
	std::uint64_t unsent = 0;         // dropped while waiting for a hello
};

struct Status {
	NodeId node = 0;
	std::uint32_t generation = 0;
	std::size_t up_count = 0;  // others
	bool is_caught_up = false; // it has the entries and events of the time before its start
	bool is_clock_off = false; // according to most peers; the member then writes nothing
	bool has_stopped = false;  // it left, or yielded to an older process with its node key
	Counters counters;
};

// The fabric is not reentrant, so these callbacks must not call it.
class Listener {
public:
	virtual ~Listener() = default;
	virtual void on_notice(const Notice &) {}
	virtual void on_record(std::string_view /*about*/) {} // of another member
	// Includes local events. Each origin's events arrive in order, unless one is missing for seconds.
	virtual void on_event(const Event &) {}
	virtual void on_direct(NodeId /*from*/, std::string_view /*message*/) {}
	// Reports another member's write. An empty value is a deletion.
	virtual void on_entry(std::string_view /*map*/, const std::string & /*value*/) {}
	virtual void on_deletion(const Tombstone &) {} // includes local ones
	// Called for guarded topics.
	[[nodiscard]] virtual bool may_emit(std::string_view topic, std::string_view public_key) const = 0;
};

// Provides time, randomness and the network.
class Host : public Clock {
public:
	[[nodiscard]] virtual std::int64_t wall_ms() const = 0;
	[[nodiscard]] virtual std::string random_bytes(std::size_t count) = 0; // fit for keys; 32 at most
	// It may be lost, on a stream too.
	virtual void send(const Route &route, std::string frame) = 0;
};

} // namespace neuwerk::fabric
