// Lets members that trust the key of the session fabric accept each other's tokens without sharing records.
//
// Each member publishes its public signing keys and the ids of its valid service account tokens in the
// session map. The entries outlive the member by up to a day, so its sessions continue while it is down.
// A signing key is bound to the shared keys of its member, so that a change of the shared key excludes it.
#pragma once

#include "controller/modes/fabric/events.h"
#include "store/identity/identity.h"

namespace neuwerk::daemon {

inline constexpr std::string_view session_map = "sessions";

// Safe from every thread, except start() and stop().
class PeerTokens {
public:
	// Reads the session map, here or at other members. Fails with unauthenticated for an unknown key.
	using LookUp = std::function<Result<std::string>(const std::string &key)>;

	PeerTokens(const GossipConfig &config, const Links &links, const EventLog &log, FabricEvents &events)
	    : config_(config), links_(links), log_(log), events_(events)
	{
	}
	void start(state::Store &store);
	void stop();

	[[nodiscard]] bool is_active() const;
	[[nodiscard]] Result<identity::Subject> verify(std::string_view token, std::int64_t now_ms,
						       const LookUp &look_up) const;
	// Returns an entry that this node publishes, even if the map does not have it yet.
	[[nodiscard]] std::optional<std::string> own_entry(const std::string &key);

	// Publishes a change of the store now. Returns false if no other member has answered.
	[[nodiscard]] bool deliver_changes();

private:
	using Entries = std::map<std::string, std::string>; // An empty value withdraws the entry.
	// The store's watch shares it, because its callback can run after stop().
	struct Changes {
		std::mutex mutex;
		std::condition_variable_any happened;
		std::atomic<std::uint64_t> count = 1;
	};

	[[nodiscard]] std::shared_ptr<const Entries> own_entries(); // null: the store is unreadable
	[[nodiscard]] bool is_withdrawn(const std::string &key) const;
	[[nodiscard]] std::vector<fabric::KeyId> read_ring() const;
	[[nodiscard]] bool shares_a_key(std::string_view entry) const;
	[[nodiscard]] bool publish(bool renews);
	void run(const std::stop_token &stop);

	const GossipConfig &config_;
	const Links &links_;
	const EventLog &log_;
	FabricEvents &events_;
	const std::shared_ptr<Changes> changes_ = std::make_shared<Changes>();
	std::shared_ptr<state::Store::Watch> watch_;

	std::mutex publish_mutex_; // locked before mutex_
	mutable std::mutex mutex_;
	mutable std::vector<fabric::KeyId> ring_;
	const state::Store *store_ = nullptr;
	std::shared_ptr<const Entries> entries_;
	std::uint64_t entries_change_count_ = 0;
	std::jthread thread_; // last: it uses the other members
};

} // namespace neuwerk::daemon
