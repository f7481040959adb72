// Validates, emits and receives events. Without a fabric, an event applies only to this node.
#pragma once

#include "controller/modes/fabric/event_feed.h"
#include "controller/modes/fabric/event_log.h"
#include "controller/modes/fabric/links.h"

namespace neuwerk::daemon {

struct EventRequest {
	std::string topic, subject, payload;
	std::optional<std::int64_t> ttl_s;
	std::string fabric;               // empty: all
	std::string actor, peer;          // the caller's name and address
	bool is_subject_verified = false; // neuwerkd has found the token or the user itself.
	std::string token_owner = {};     // the `sub` of a revoked token, if it is known
	bool keeps_created_tokens =
		false; // A revocation then only lists the tokens that its subject has created.
};

struct RevokedToken {
	std::string id, service_account_id, name;
};

struct EmittedEvent {
	Restriction restriction;
	std::vector<std::string> fabrics = {}; // those that accepted it
	std::vector<std::string> warnings = {};
	bool is_committed = false; // The cluster's store replicates it instead of a fabric.
	std::vector<std::string> other_addresses = {}; // of a blocked neighbour; they are not blocked
	bool has_reached_peer = false;
	std::vector<RevokedToken> revoked_tokens = {}; // those that the subject has created
};

// All hooks are optional. FabricEvents::emit() calls them in this order.
struct EventTopic {
	std::string_view name;
	bool is_internal = false; // emit() refuses it.
	// Rewrites the request before it is validated.
	std::function<Result<>(EventRequest &)> prepare = {};
	// Refuses the event, or normalises its subject and adds warnings.
	std::function<Result<>(const EventRequest &, EmittedEvent &)> check = {};
	// Runs after an event that no fabric accepted has taken effect on this node.
	std::function<void(EmittedEvent &)> on_local = {};
	// Runs after every event.
	std::function<void(const EventRequest &, EmittedEvent &)> on_emitted = {};
};

// Safe from every thread, except add_topics() and set_delivery().
class FabricEvents {
public:
	FabricEvents(const Links &links, EventLog &log) : links_(links), log_(log) {}

	void add_topics(const std::vector<EventTopic> &topics); // before the links start
	// `deliver` sends a restriction to some members, and returns true when one has answered.
	using Deliver = std::function<bool(const Link &, const Restriction &)>;
	void set_delivery(Deliver deliver) // before the links start
	{
		deliver_ = std::move(deliver);
	}

	// Emits a user's event. It is enforced and saved on this node when the call returns.
	[[nodiscard]] Result<EmittedEvent> emit(EventRequest request);
	// Emits an event without validation, and does not wait for the log. An empty `only_fabric` means all.
	[[nodiscard]] Result<EmittedEvent> broadcast(EmittedEvent event, const std::string &only_fabric = {});
	// Waits until a member of each fabric has the broadcast event, or adds a warning.
	void await_delivery(EmittedEvent &event) const;
	void receive(const std::string &fabric, const fabric::Event &event);

	[[nodiscard]] EventFeed &feed()
	{
		return feed_;
	}
	[[nodiscard]] std::map<std::string, std::uint64_t> counts() const; // by topic

private:
	[[nodiscard]] Result<EventTopic> public_topic(const std::string &name) const;
	[[nodiscard]] Result<EmittedEvent> validate(const EventTopic &topic, EventRequest &request) const;
	[[nodiscard]] Result<> check_rate(std::string_view topic);

	const Links &links_;
	EventLog &log_;
	std::vector<EventTopic> topics_;
	EventFeed feed_;
	Deliver deliver_;
	std::mutex
		receive_mutex_; // An event can arrive by broadcast and by RestrictionSync at the same time.

	mutable std::mutex mutex_;
	std::map<std::string, std::uint64_t> counts_;
	std::array<Instant, 2> rate_marks_{}; // of guarded topics and of the others
};

} // namespace neuwerk::daemon
