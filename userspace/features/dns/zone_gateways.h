// Exchanges the grants of DNS answers with the members of this zone by direct messages, which they confirm.
// GrantSharing also spreads each grant, but later and without a confirmation.
#pragma once

#include "controller/modes/fabric/direct_messages.h"
#include "features/dns/dns_config.h"
#include "features/dns/grant_lease.h"
#include "features/dns/proxy/grant_delivery.h"

namespace neuwerk::daemon {

class FabricNode;
class Links;
struct Context;

// Safe from every thread.
class ZoneGateways final : public names::Zone {
public:
	using State = names::GrantDelivery::State;

	ZoneGateways(const Context &context, FabricNode &fabric);

	// Call it before the first query is answered, also if the DNS proxy is off.
	void restore(const names::Grants &grants);
	void start(names::Grants &grants); // does nothing without dns.fabric
	void stop();
	// A pair calls it from its constructor on. No answer waits for a standby, and a pair needs no join:
	// its nodes copy the grants with the flows.
	void set_standby(bool is_standby);

	[[nodiscard]] bool has_gateways() const override
	{
		return has_gateways_;
	}
	[[nodiscard]] Instant starts_at() const override
	{
		return collects_until_;
	}
	[[nodiscard]] names::Ticket deliver(std::span<const names::Grant> grants) override;
	void set_listener(OnDelivered on_delivered) override;

	// True until the members wait for this node, and it has their earlier grants. It ends by a timeout.
	[[nodiscard]] bool is_joining() const;
	// Returns whether every member of the zone gets the grants of answers directly.
	[[nodiscard]] bool reaches_all() const;
	[[nodiscard]] std::vector<std::string> member_names(State state) const;

private:
	using Message = DirectMessages::Message;
	using Response = DirectMessages::Response;
	struct Peer {
		std::string name, about, signer;
		bool is_trusted = false;
	};

	// zone_gateways.cpp
	void run(const std::stop_token &stop);
	void finish_renewal(Instant begun_at);
	void refresh_members(const Link &link);
	void send(const std::vector<fabric::NodeId> &members, names::GrantDelivery::Serial serial,
		  const std::string &grants);
	void on_response(fabric::NodeId from, const Response &response);
	[[nodiscard]] Response on_grants(const Link &link, fabric::NodeId from, const Message &message);
	[[nodiscard]] bool accepts(const Link &link, fabric::NodeId member) const;
	[[nodiscard]] Response own_state() const;
	[[nodiscard]] Link *link() const;    // null: not started
	[[nodiscard]] Instant renew_lease(); // with mutex_; returns the next time
	void stop_collecting();              // likewise
	void note_change();                  // of delivery_, with mutex_

	// zone_join.cpp
	void join(const std::stop_token &stop);
	[[nodiscard]] Message greeting(bool wants_all) const;
	[[nodiscard]] std::vector<fabric::NodeId> greet_all(const Link &link, const std::stop_token &stop);
	[[nodiscard]] Response on_greeting(const Link &link, fabric::NodeId from, const Message &message);
	[[nodiscard]] Result<> send_all(const Link &link, fabric::NodeId to);

	const Context &context_;
	const DnsConfig &config_;
	Links &links_;
	DirectMessages &messages_;
	const std::uint64_t message_id_;
	const names::Grants *delivered_grants_ = nullptr; // from restore() on: deliver() may precede start()
	bool had_members_ = false;                        // before a restart; they may only be busy now
	std::atomic<names::Grants *> grants_ = nullptr;
	std::atomic<Instant> started_at_ = Instant(), collects_until_ = Instant();
	std::atomic<bool> is_forwarding_, is_pair_ = false, has_gateways_ = false, has_joined_ = false;

	std::mutex refresh_mutex_; // locked before mutex_
	mutable std::mutex mutex_;
	std::condition_variable_any changed_;
	Instant wake_at_;
	std::map<fabric::NodeId, Peer> peers_;
	OnDelivered on_delivered_;
	names::GrantDelivery delivery_;
	std::optional<GrantLease> lease_;         // on a node with data ports
	std::jthread timer_thread_, join_thread_; // last, because they use the other members
};

// The statuses of a response to grants or to a greeting.
inline constexpr int status_forwarding = 200, status_not_forwarding = 202;
// The member has not learned of this node yet. That counts as no response.
inline constexpr int status_unknown_member = 409;

} // namespace neuwerk::daemon
