// Implements one member of a gossip fabric, without its own sockets, threads or clock.
//
// The host passes in frames, and calls tick() at deadline(), which any other call may move. Use it from one
// thread at a time. docs/internals/fabric.md describes the protocol.
#pragma once

#include "cluster/fabric/types.h"

#include "base/result.h"

#include <memory>
#include <optional>

namespace neuwerk::fabric {

class Fabric {
public:
	// Fails with invalid_argument, naming the setting. Host and listener outlive the fabric.
	[[nodiscard]] static Result<Fabric> start(Settings settings, Host &host, Listener &listener);
	Fabric(Fabric &&) noexcept;
	~Fabric();

	void receive(const Route &from, std::string_view frame);
	void tick(); // call it after draining the sockets
	[[nodiscard]] Instant deadline() const;
	// Notifies a few members, which notify the rest. The member is inactive afterwards.
	void leave();

	// A write is in local memory when the call returns. Other members get it once they are reachable.
	[[nodiscard]] Result<> put(std::string_view map, std::string key, std::string value,
				   std::chrono::milliseconds life);
	[[nodiscard]] Result<> erase(std::string_view map, std::string key);
	void push(); // sends pending writes now instead of within 50 ms
	// Fails with not_found: no such map, or no such key.
	[[nodiscard]] Result<std::string> get(std::string_view map, const std::string &key) const;
	[[nodiscard]] Result<> emit(const Event &event);
	// Loads an event that this member saved before a restart, as if a peer had sent it.
	void restore(std::string_view record);
	void restore(const Tombstone &tombstone);
	// Sends by stream, so the message is lost if the stream breaks. Fails with unavailable unless the
	// member is up.
	[[nodiscard]] Result<> send_direct(NodeId to, std::string message);

	// Replaces the configured seeds. New seeds are contacted at once.
	void set_seeds(std::vector<Endpoint> seeds);
	void set_about(std::string about); // at most about_limit_bytes

	// These change the local key ring. To rotate a key: add on all members, use on all, remove on all.
	[[nodiscard]] Result<KeyId> add_key(std::string_view shared_key);
	[[nodiscard]] Result<> use_key(KeyId id);    // conflict: a member that is up lacks it
	[[nodiscard]] Result<> remove_key(KeyId id); // conflict: it is the primary
	// The pre-shared key for a stream whose first frame names that key; nullopt: it is not in the ring.
	[[nodiscard]] std::optional<std::string> stream_key(KeyId id) const;

	[[nodiscard]] std::vector<Member> members() const; // this one first
	[[nodiscard]] Status status() const;

private:
	struct Impl;
	explicit Fabric(std::unique_ptr<Impl> parts);
	std::unique_ptr<Impl> impl_;
};

// `frame` must be one that the fabric has sent.
[[nodiscard]] KeyId key_id_of(std::string_view frame);

} // namespace neuwerk::fabric
