// Everything that lives as long as neuwerkd serves, and how the parts call each other.
#pragma once

#include "api/api.h"
#include "base/clock.h"
#include "base/event_loop.h"
#include "base/files.h"
#include "cluster/set_back.h"
#include "daemon/appliance.h"
#include "daemon/config/config.h"
#include "daemon/control/corridor_enforcer.h"
#include "daemon/control/policy_controller.h"
#include "daemon/control/policy_records.h"
#include "daemon/control/policies.h"
#include "daemon/control/settings_follower.h"
#include "daemon/diagnosis/event_hub.h"
#include "daemon/diagnosis/tally.h"
#include "daemon/host/netlink.h"
#include "daemon/http_server.h"
#include "daemon/leader_log.h"
#include "daemon/membership.h"
#include "daemon/node.h"
#include "daemon/supervision/notify.h"
#include "daemon/observation.h"
#include "daemon/recovery/backup.h"
#include "daemon/supervision/poller_client.h"
#include "daemon/supervision/standing_poller.h"
#include "daemon/unfinished.h"
#include "identity/identity.h"
#include "observe/observe.h"
#include "state/state.h"

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

namespace neuwerk::daemon {

class ControlPlane;
class Dns;
class Gossip;
class Subscription;

class Daemon {
public:
	Daemon(const std::string &config_path, const Config &config, std::unique_ptr<Enforcer> enforcer,
	       StandingPoller &poller, Notify &notify);
	~Daemon();

	// Enforces what is known and keeps the poller running; then opens the records and the listeners, each
	// tried again until it works. Packets, signals and /ready wait for none of them. Fails only with what
	// a person must mend in the configuration; everything that packets need stays in force then.
	[[nodiscard]] Result<> start();
	// A signal ended start(): its error is none.
	[[nodiscard]] bool was_asked_to_stop() const
	{
		return is_stopping_;
	}
	// Until SIGTERM or SIGINT; listeners are closed when it returns.
	void serve();

private:
	static constexpr Duration retry_period = std::chrono::milliseconds(200);
	// How often the poller is looked at; its end is also reported by SIGCHLD.
	static constexpr Duration supervise_period = std::chrono::milliseconds(100);

	// daemon_start.cpp
	[[nodiscard]] bool enforce();
	[[nodiscard]] Result<> open_parts();
	[[nodiscard]] Result<Listeners> find_listeners() const;
	void open_metrics();
	[[nodiscard]] Result<> open_api();
	[[nodiscard]] Result<> start_api(const Listeners &listeners);
	void open_local_listener();
	[[nodiscard]] api::Services services(const std::string &external_url);
	[[nodiscard]] api::ServerOptions server_options();
	[[nodiscard]] bool wait(Duration time);
	void tell_systemd();
	// Tries until it works; false: somebody wants an end.
	template <typename Open>
	[[nodiscard]] bool insist(const std::string &part, const Open &open)
	{
		for (;;) {
			const Result<> opened = open();
			if (opened) {
				unfinished_.done(part);
				return true;
			}
			if (is_stopping_ || !wait(unfinished_.failed(part, opened.error().what)))
				return false;
		}
	}

	// daemon_records.cpp
	[[nodiscard]] Result<> open_store();
	[[nodiscard]] Result<std::unique_ptr<Membership>> enter_cluster(state::Options options);
	[[nodiscard]] Result<> migrate();
	[[nodiscard]] Result<> open_records();
	void follow_settings();
	void open_observer();
	void catch_up();
	// As a member: tries again while the cluster has no leader, or another node was faster.
	template <typename Open>
	[[nodiscard]] auto patiently(const Open &open) -> decltype(open())
	{
		for (;;) {
			auto opened = open();
			const bool may_come = !opened && membership_ &&
					      (opened.error().kind == ErrorKind::unavailable ||
					       opened.error().kind == ErrorKind::conflict);
			if (!may_come || !wait(retry_period))
				return opened;
		}
	}
	// daemon_facts.cpp
	[[nodiscard]] std::optional<ClusterFacts> cluster_facts() const;
	[[nodiscard]] StorageFacts storage_facts() const;
	// Unix time as most members have it: no token, deadline or remembered answer lives longer or ends
	// sooner because the clock of this node alone is wrong.
	[[nodiscard]] std::int64_t agreed_ms() const;
	void compare_with_members(); // clocks, and how far the policy is enforced; on the loop
	void add_numbers(Numbers &numbers) const;

	// daemon_ports.cpp
	[[nodiscard]] Result<> connect_corridor(); // what needs no records
	void supervise();

	// daemon_set_back.cpp
	void compare_with_boot();
	void wait_for_witnesses();
	void remember_in_boot();
	void look_for_mark();
	[[nodiscard]] std::optional<ClusterFacts> standing_in_cluster() const;

	// daemon_distribution.cpp
	void subscribe();
	[[nodiscard]] Result<> provide_token();
	void open_control_plane();
	void stop_distribution();
	void add_distribution(api::Services &services);
	void add_distribution(std::vector<Check> &checks) const; // on the loop
	[[nodiscard]] std::string distribution_metrics() const;
	void open_admin_listener();
	[[nodiscard]] bool has_ports() const
	{
		return !config_.dataplane.ports.empty();
	}

	// daemon_gossip.cpp
	void restore_blocks();
	void join_fabrics();
	[[nodiscard]] Result<std::unique_ptr<api::Server>> start_server(api::ServerOptions options,
									api::Routes routes);
	void serve_other_nodes(api::Server &server);
	void add_gossip(api::Services &services);
	void add_gossip(std::vector<Check> &checks) const; // on the loop
	[[nodiscard]] std::string gossip_metrics() const;
	void drain_gossip();
	void stop_gossip();

	// daemon_dns.cpp
	void restore_grants();
	[[nodiscard]] Result<> carry_grants_over(const model::Policy *policy,
						 const policy::Surroundings &surroundings,
						 std::uint32_t generation);
	void serve_names();
	void share_grants();
	void add_dns(std::vector<Check> &checks) const; // on the loop
	[[nodiscard]] std::string dns_metrics() const;
	[[nodiscard]] std::string name_of(const Address &address) const;
	void stop_dns();

	// daemon_quarantine.cpp
	void serve_without_records(const std::string &why);

	[[nodiscard]] api::TlsOptions tls_options(const Listeners &listeners) const;
	void connect_signals();
	void connect_rest();
	void on_event(v1::Event event, std::uint64_t count);
	[[nodiscard]] Result<std::string> sysdump();
	[[nodiscard]] Result<api::Download> backup(bool as_it_is);
	[[nodiscard]] Result<RootKeyCopies> root_key_copies(const cluster::RootKey &root);
	[[nodiscard]] Result<PolicyWritten> reload(); // says in the log how it went
	[[nodiscard]] Result<PolicyWritten> reload_policy();
	void on_stop();
	void close_listeners();

	// Torn down from the bottom up: the listeners first, the corridor after everything that uses it.
	std::string config_path_;
	Config config_;
	SystemFiles files_;
	SystemClock clock_;
	EventLoop loop_;
	EventHub events_;
	Tally tally_;
	Generations generations_;
	Unfinished unfinished_;
	Notify &notify_;
	const std::unique_ptr<Enforcer> enforcer_;
	std::shared_ptr<Dns> dns_; // from the first step of start()
	PolicyFileCache copy_;
	crypto::SealingKey sealing_;
	std::atomic<std::int64_t> clock_correction_ms_ = 0;
	LeaderLog leader_log_;                    // in the turn of the loop
	std::unique_ptr<state::Store> own_store_; // while this appliance stands alone
	std::unique_ptr<Membership> membership_;  // otherwise: after start() its Store is there
	state::Store *store_ = nullptr;           // either's
	std::shared_ptr<state::Store::Watch> policy_watch_, settings_watch_;
	std::optional<SettingsFollower> settings_; // on the loop
	std::unique_ptr<identity::Identity> identity_;
	std::optional<PolicyRecords> records_;
	PolicyController control_;
	Policies policies_;
	StandingPoller &standing_poller_;
	Supervisor &supervisor_; // its
	std::optional<AddressWatch> watch_;
	std::string node_id_; // UUID; after start()
	std::unique_ptr<observe::Observer> observer_;
	PollerClient poller_;
	Node node_;
	std::optional<Observation> observation_;
	Backups backups_;
	std::optional<NodeAppliance> appliance_;
	std::shared_ptr<ControlPlane> control_plane_; // of a member
	std::shared_ptr<Subscription> subscription_;  // of a data plane
	std::shared_ptr<Gossip> gossip_;
	std::optional<api::Services> services_, local_services_;
	std::optional<HttpServer> metrics_;
	Instant metrics_due_{};
	std::unique_ptr<api::Server> api_, admin_api_;
	std::unique_ptr<api::Server> local_api_;   // the Unix socket alone, where HTTPS came later than it
	std::thread catching_up_;                  // asks the leader how far the records are
	std::thread closing_;                      // of the listeners, at the end
	std::atomic<bool> is_serving_ = false;     // start() is over
	std::atomic<bool> is_quarantined_ = false; // it is over too, but there are no records
	bool is_stopping_ = false;
	mutable std::mutex damage_mutex_;
	std::string damage_;                       // of the Store that this start has set aside
	std::optional<cluster::SetBack> set_back_; // the mark that is known
	std::string closed_;                       // what api_ says to everybody while there are no records
};

} // namespace neuwerk::daemon
