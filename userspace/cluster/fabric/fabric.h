// Front door of fabric/: one member of one fabric, without sockets, threads or a clock of its own.
//
// The host hands in frames, and calls tick() at deadline(), which any other call may move. One thread at a
// time. docs/internals/fabric.md describes the protocol.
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
	void tick(); // after all that waits in the sockets was received
	[[nodiscard]] Instant deadline() const;
	// Tells a few members, who tell the rest. It takes part in nothing afterwards.
	void leave();

	// A write is in this member's memory when it returns, and with the others once they are reached.
	[[nodiscard]] Result<> put(std::string_view map, std::string key, std::string value,
				   std::chrono::milliseconds life);
	[[nodiscard]] Result<> erase(std::string_view map, std::string key);
	void push(); // what was written, now instead of within 50 ms
	// Fails with not_found: no such map, or no such key.
	[[nodiscard]] Result<std::string> get(std::string_view map, const std::string &key) const;
	[[nodiscard]] Result<> emit(const Event &event);
	// An event of an earlier life of this member, as if another member had brought it.
	void restore(std::string_view record);
	// To one member that is up, by stream; it is lost if that breaks. Fails with unavailable otherwise.
	[[nodiscard]] Result<> send_direct(NodeId to, std::string message);

	// In place of those of the settings; new ones are asked at once.
	void set_seeds(std::vector<Endpoint> seeds);
	void set_about(std::string about); // at most about_limit_bytes

	// This member's ring. A rotation is: add on all, use on all, remove on all.
	[[nodiscard]] Result<KeyId> add_key(std::string_view shared_key);
	[[nodiscard]] Result<> use_key(KeyId id);    // conflict: a member that is up lacks it
	[[nodiscard]] Result<> remove_key(KeyId id); // conflict: it is the primary
	// The pre-shared key for a stream whose first frame names that key; nullopt: it is not in the ring.
	[[nodiscard]] std::optional<std::string> stream_key(KeyId id) const;

	[[nodiscard]] std::vector<Member> members() const; // this one first
	[[nodiscard]] Status status() const;

private:
	struct Parts;
	explicit Fabric(std::unique_ptr<Parts> parts);
	std::unique_ptr<Parts> parts_;
};

// Of a frame that the fabric has sent.
[[nodiscard]] KeyId key_id_of(std::string_view frame);

} // namespace neuwerk::fabric
