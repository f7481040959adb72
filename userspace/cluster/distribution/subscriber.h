// Keeps a data plane's stream to a parent open, adopts bundles, and sends reports. With its own Distributor
// it is a relay, and passes on the bundle that it enforces.
#pragma once

#include "cluster/distribution/bundle_manager.h"
#include "cluster/distribution/denial_meter.h"
#include "cluster/distribution/dial_order.h"
#include "cluster/distribution/distributor.h"
#include "cluster/distribution/list_receiver.h"
#include "cluster/distribution/trust_list.h"

#include <functional>
#include <optional>
#include <string>

namespace neuwerk::distribution {

// The connection to one parent at a time. No call blocks, or calls the Subscriber.
class Uplink {
public:
	virtual ~Uplink() = default;
	virtual void dial(const std::string &address) = 0;
	virtual void send(v1::NodeMessage message) = 0;      // from dial() on
	virtual void hang_up() = 0;                          // nothing of this stream is delivered afterwards
	[[nodiscard]] virtual bool is_congested() const = 0; // something waits to be sent
	// Returns the public key in the parent's TLS certificate, once a message has arrived.
	[[nodiscard]] virtual std::string parent_key() const = 0;
};

// Receives the messages and the final status of an Uplink.
class UplinkUser {
public:
	virtual ~UplinkUser() = default;
	virtual void received(v1::ControlMessage message) = 0;
	virtual void ended(const Status &status) = 0;
};

struct Vitals {
	std::uint64_t rules = 0, active_connections = 0;
	Traffic traffic = {};
	std::string hostname_fault = {};
	v1::CertificateValidity certificate = {};
	bool is_drained_locally = false;
	std::string ec2_instance_id = {};
};

struct SubscriberStatus {
	std::string address; // of the stream, or of the last attempt
	bool is_connected = false;
	std::optional<Instant> cut_off_since; // since when the node cannot receive a newer policy
	std::string last_error;               // of the stream; empty while it is connected
	bool is_about_certificates = false;   // describes last_error
	bool has_foreign_parent = false;      // The parent signs with a key that this node does not trust.
	std::uint32_t finding_limit = 0;      // 0: the parent accepts no observations
	bool has_current_scopes = false;      // A change of a Kubernetes member would arrive.
	std::string lists_error;
	std::string deferral;                 // why the last bundle is neither enforced nor refused yet
	bool is_drained_by_directive = false; // The report also counts a drain on the node itself.
	v1::Report report;
	std::shared_ptr<const v1::TrustList> trust;
	std::shared_ptr<const Bundle> active, stable; // see BundleManager
	std::optional<std::string> interception_ca;   // as Distributor::announce_ca() has it at the parent
	std::shared_ptr<const v1::IntermediateAnswer> intermediate; // the last answer for this node
	std::shared_ptr<const v1::InjectedSecrets> secrets;         // null: this process has received none
};

// For one thread.
class Subscriber final : public UplinkUser {
public:
	static constexpr Duration dial_timeout = std::chrono::seconds(10);
	// How long the node stays with a parent that is itself cut off. An election takes much less time.
	static constexpr Duration cut_off_timeout = std::chrono::seconds(60);
	static constexpr Duration distrust_timeout =
		std::chrono::seconds(10); // likewise for a parent that sent an invalid bundle
	// A list with lost revocations is returned again for so long, in case the parent fails to store them.
	static constexpr Duration lost_trust_repeat = std::chrono::hours(1);
	static constexpr Duration save_retry = std::chrono::seconds(5);
	static constexpr Duration deferral_retry = std::chrono::seconds(5); // or when lists arrive
	static constexpr std::size_t detail_limit_bytes = 900;              // of an error in a report
	static constexpr std::size_t remark_limit_bytes = 128; // of a name or a hostname fault in a report
	static constexpr int relayed_observations_count = 16;  // per tick
	static constexpr int relayed_requests_count = 4;       // for intermediates, per tick
	static constexpr std::size_t interception_fault_limit_bytes = 240;
	static constexpr Duration observations_repeat = std::chrono::minutes(5); // if they have not changed

	struct Dependencies {
		v1::NodeFacts node;
		DialOptions dial;
		BundleManager keeper;
		Uplink &uplink;
		const Clock &clock;
		std::function<std::int64_t()> now_ms; // Unix time
		Enforce enforce;                      // not_found: the bundle must wait for its lists
		std::function<Vitals()> vitals;
		Distributor *relay = nullptr;
		ListStore lists = {};
		// It must not block. The answer goes to report_observations().
		std::function<void(const v1::HistoryQuery &)> on_query = {};
	};
	// Enforces the cached bundle. Dialling starts with the first tick.
	explicit Subscriber(Dependencies deps);

	void received(v1::ControlMessage message) override;
	void ended(const Status &status) override;
	void tick(); // several times a second
	void report_observations(v1::Observations observations);
	void report_lost_name(const v1::Release &release, const std::string &name);
	void request_intermediate(const std::string &request); // PKCS#10, DER
	void report_interception(const std::string &ca_fingerprint, const std::string &fault);
	void reset_backoff()
	{
		order_.reset_backoff();
	}

	[[nodiscard]] const SubscriberStatus &status() const
	{
		return status_;
	}

private:
	void roll_back_unconfirmed(Instant now);
	void dial(Instant now);
	void welcomed(v1::Welcome welcome);
	void take(v1::SignedBundle wire);
	void take_lists(const v1::ListsUpdate &update);
	void send_lists_report(v1::ListsReport report);
	void apply_welcome();
	void apply_trust();
	void apply_secrets();
	[[nodiscard]] bool is_adoptable() const;
	[[nodiscard]] std::string expected_key() const;
	void send_observations(Instant now);
	void send_request(v1::IntermediateRequest request);
	[[nodiscard]] Enforce metered();
	void speak(Instant now);
	void leave(const std::string &why);
	void save();
	void pass_on_bundle();
	void pass_on_welcome();
	v1::Report fresh_report();

	Dependencies deps_;
	DialOrder order_;
	DenialMeter denials_;
	TrustCache trust_;
	ListReceiver lists_{deps_.lists};
	std::optional<v1::SignedTrustList> offered_trust_;           // It waits until its signer is trusted.
	std::shared_ptr<const v1::InjectedSecrets> offered_secrets_; // They wait until the parent is trusted.
	std::optional<v1::SignedBundle> deferred_; // It waits for its lists, and is not answered meanwhile.
	Instant deferred_due_{};
	std::optional<v1::Observations> observations_;
	v1::SignedTrustList lost_trust_;
	Instant lost_trust_until_ = Instant::min();
	bool is_baseline_saved_ = true;
	SubscriberStatus status_;
	std::optional<DialOrder::Target> target_; // while there is a stream
	std::optional<v1::Welcome> welcome_;      // once that is accepted
	std::optional<Instant> distrusted_since_;
	std::uint32_t depth_ = 1;
	Instant started_, observations_due_, dialled_, active_since_, heartbeat_due_, save_due_,
		rollback_due_;
};

} // namespace neuwerk::distribution
