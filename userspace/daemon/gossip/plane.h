// What stands behind the front door; each group of its functions has a file.
#pragma once

#include "daemon/gossip/event_feed.h"
#include "daemon/gossip/gossip.h"
#include "daemon/gossip/keeper.h"
#include "daemon/gossip/questions.h"

#include <boost/asio/thread_pool.hpp>

#include <atomic>
#include <list>

namespace neuwerk::daemon {

// Of a member, for people: its name, else its id.
[[nodiscard]] std::string name_of(const fabric::Member &member);
[[nodiscard]] inline bool is_up(const fabric::Member &member)
{
	return member.state != fabric::MemberState::down;
}

class Plane final : public Gossip, fabric::Listener {
public:
	// plane.cpp
	explicit Plane(Parts parts);
	~Plane() override;
	void join(Records records) override;
	void drain() override;
	void stop() override;
	[[nodiscard]] bool has_any() const override;
	[[nodiscard]] Result<Fd> open_stream(const std::string &fabric) override;

	// plane_events.cpp
	[[nodiscard]] Result<std::string> emit(const api::Emission &emission) override;
	[[nodiscard]] std::shared_ptr<api::StreamSource> watch_events() override;
	[[nodiscard]] std::string blocks() const override;

	// plane_sessions.cpp
	[[nodiscard]] Result<identity::Subject>
	authenticate(const identity::Credentials &credentials) override;
	[[nodiscard]] Result<> admit(const identity::Subject &subject) override;
	[[nodiscard]] Result<std::string> begin_session(const std::string &token,
							const identity::Subject &subject) override;
	[[nodiscard]] Result<> end_session(const api::Request &request) override;

	// plane_caches.cpp
	[[nodiscard]] Result<std::string> cached(const std::string &cache,
						 const std::string &key) const override;
	[[nodiscard]] Result<std::string> cache(const std::string &cache, const std::string &key,
						std::optional<std::string> value,
						std::int64_t ttl_s) override;

	// plane_grants.cpp
	[[nodiscard]] Result<> tell_grants(const std::string &grants, Duration life) override;
	[[nodiscard]] std::vector<std::string> hear_grants() override;

	// plane_routing.cpp
	[[nodiscard]] api::StateRouting routing() override;
	void serve_routed(api::Server &server) override;

	// plane_rings.cpp
	[[nodiscard]] Result<std::string> change_ring(const std::string &fabric, const std::string &verb,
						      const std::string &key) override;

	// plane_views.cpp
	[[nodiscard]] std::string describe() const override;
	[[nodiscard]] std::vector<Health> health() const override;
	void add_metrics(MetricsPage &page) const override;

private:
	using Answer = Questions::Answer;
	static constexpr std::string_view session_map = "sessions";
	struct Workers {
		explicit Workers(std::size_t thread_count) : pool(thread_count) {}
		std::atomic<std::size_t> waiting_count = 0;
		boost::asio::thread_pool pool;
	};

	// plane.cpp
	[[nodiscard]] bool may_emit(std::string_view, std::string_view) const override; // of the local caches
	[[nodiscard]] fabric::Settings settings_for(const std::string &fabric) const;
	[[nodiscard]] Result<Link *> link_named(const std::string &fabric) const;
	[[nodiscard]] std::vector<Exemption> exemptions() const;
	[[nodiscard]] bool is_catching_up() const;
	void await_catching_up() const;
	void on_message(Link &link, fabric::NodeId from, std::string_view message);

	// plane_events.cpp
	void hear(const std::string &fabric, const fabric::Event &event);
	[[nodiscard]] Result<std::vector<std::string>> check_block(const api::Emission &emission,
								   Restriction &block) const;
	// The fabrics that took it; why others did not is added to `warnings`.
	[[nodiscard]] Result<std::vector<std::string>>
	spread(const Restriction &what, const std::string &only_fabric, std::vector<std::string> &warnings);
	[[nodiscard]] Result<> check_rate(std::string_view topic);
	void announce(const std::vector<state::Change> &tokens);

	// plane_sessions.cpp
	[[nodiscard]] Result<std::string> token_of(std::string_view session);
	[[nodiscard]] Result<std::string> fetch(const std::string &key, fabric::NodeId owner);
	// The node that began the request's session, if this one does not have that.
	[[nodiscard]] std::optional<fabric::NodeId>
	owner_of_missing_session(const api::Request &request) const;

	// plane_caches.cpp
	[[nodiscard]] Result<std::shared_ptr<fabric::Service>> home_of(const std::string &cache) const;

	// plane_grants.cpp
	[[nodiscard]] std::string grant_map() const;
	void on_entry(std::string_view map, const std::string &value) override;

	// plane_routing.cpp
	[[nodiscard]] Result<std::optional<fabric::NodeId>> destination_of(const api::Request &request) const;
	[[nodiscard]] api::Response route(const api::PassedRequest &passed);
	[[nodiscard]] Answer answer_routed(const Link &link, fabric::NodeId from,
					   const v1::gossip::Request &request);

	// plane_rings.cpp
	void hand_key(Link &link, fabric::NodeId member, const std::string &primary);
	[[nodiscard]] static Answer answer_ring_change(Link &link, fabric::NodeId from,
						       const v1::gossip::RingChange &change);

	const Parts parts_;
	const GossipConfig &config_;
	std::optional<Records> records_;
	std::optional<SecretPlaces> secrets_;
	std::atomic<bool> has_joined_ = false, is_draining_ = false;
	std::atomic<api::Server *> server_ = nullptr;
	Instant catching_up_ends_;
	mutable std::atomic<bool> is_caught_up_ = false;
	std::atomic<std::size_t> fetching_count_ = 0, routing_count_ = 0;

	mutable std::mutex mutex_;
	std::map<std::string, std::uint64_t> event_counts_; // by topic
	std::array<Instant, 2> rate_marks_{};               // guarded topics and others
	std::vector<std::string> unread_grants_;
	std::size_t unread_bytes_ = 0;
	std::atomic<std::uint64_t> unbelieved_count_ = 0; // batches of grants

	EventFeed feed_;
	Questions questions_;
	mutable std::list<Link> links_; // the list is fixed from join() on
	std::shared_ptr<fabric::Service> local_caches_;
	std::optional<Workers> quick_workers_, request_workers_;
	std::shared_ptr<state::Store::Watch> token_watch_;
	Keeper keeper_; // last: it asks for exemptions when it is made
};

} // namespace neuwerk::daemon
