// Keeps this node in one fabric. A thread starts the member once its key and address are known, polls for
// seeds, and restarts the member when its address changes.
#pragma once

#include "controller/modes/fabric/discovery.h"
#include "controller/modes/fabric/flap_detector.h"
#include "controller/modes/fabric/shared_keys.h"
#include "controller/modes/fabric/trust.h"

#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>

namespace neuwerk::daemon {

inline constexpr const char *wrong_clock_warning =
	"this node's clock differs from the others' by more than a minute: is NTP running?";

struct DeclaredMap {
	using OnEntry = std::function<void(const std::string &value)>; // An empty value is a deletion.
	fabric::MapSettings settings;
	OnEntry on_entry;
};

[[nodiscard]] inline bool is_up(const fabric::Member &member)
{
	return member.state != fabric::MemberState::down;
}

// Safe from every thread except the fabric's own, on which the callbacks run.
class Link final : fabric::Listener {
public:
	struct Options {
		fabric::Settings settings; // name, zone and release
		SecretSources secrets;
		std::string directory, node_id;
		std::function<std::vector<std::string>(const std::string &fabric)> saved_events;
		// Receives each saved event again, because an older release may not have understood it.
		std::function<void(const std::string &fabric, const fabric::Event &)> on_saved_event;
		std::function<std::vector<fabric::Tombstone>()> saved_tombstones;
		std::function<void(const fabric::Tombstone &)> on_deletion;
		std::function<void(const std::string &fabric, const fabric::Event &)> on_event;
		std::function<void(Link &, fabric::NodeId from, std::string_view message)> on_direct;
		// Runs on the link's thread for a member that lacks the primary key after a rotation.
		std::function<void(Link &, fabric::NodeId, const std::string &primary)> on_behind;
		std::function<bool(const std::string &fabric)> allows_key_trust;
	};
	struct View {
		std::string fault; // why this node is not a member; empty if it is one
		fabric::Status status;
		std::vector<fabric::Member> members; // this node first
		bool is_alone = false;               // It has seeds, but no peer is up.
		std::vector<std::string> warnings;   // the fault first
		std::map<fabric::NodeId, fabric::Transports> transports;
		std::vector<fabric::StreamTarget> seeds;
	};

	Link(const FabricConfig &config, std::vector<DeclaredMap> maps, SeedSource seed_source,
	     Options options);
	void start();
	void await_first_attempt(Instant until) const;
	void stop();

	[[nodiscard]] const FabricConfig &config() const
	{
		return config_;
	}
	[[nodiscard]] const Trust &trust() const
	{
		return trust_;
	}
	[[nodiscard]] Result<std::shared_ptr<fabric::Service>> service() const; // fails with unavailable
	// `task` takes the Fabric and returns a Result.
	template <typename Task>
	std::invoke_result_t<Task, fabric::Fabric &> call(const Task &task) const
	{
		const auto running = NW_TRY(service());
		return running->call(task);
	}
	// Never waits for the fabric's thread. The task is dropped while this node is no member.
	void post(std::function<void(fabric::Fabric &)> task) const;
	[[nodiscard]] std::vector<fabric::Member> members() const;
	[[nodiscard]] View view() const;
	// Removes a member that is down from view(), until it starts again. The protocol keeps it for a day.
	void forget(fabric::NodeId node);
	// Returns true while the member is starting or fetching what it has missed.
	[[nodiscard]] bool is_catching_up() const;
	void note_restrictions_fetched()
	{
		has_restrictions_ = true;
	}
	// Asks Options::allows_key_trust again, and announces the answer to the other members.
	void update_trust();

	// Changes and saves this member's key ring. Repeating a change is not an error.
	[[nodiscard]] Result<> change_ring(const v1::gossip::RingChange &change);
	[[nodiscard]] std::optional<fabric::KeyId> previous_key_id() const;

private:
	void on_notice(const fabric::Notice &notice) override;
	void on_record(std::string_view about) override;
	void on_event(const fabric::Event &event) override;
	void on_direct(fabric::NodeId from, std::string_view message) override;
	void on_entry(std::string_view map, const std::string &value) override;
	void on_deletion(const fabric::Tombstone &tombstone) override;
	[[nodiscard]] bool may_emit(std::string_view, std::string_view public_key) const override;

	void run(const std::stop_token &stop);
	[[nodiscard]] Duration poll(Discovery &discovery); // returns the time until the next poll
	[[nodiscard]] Result<> join(const Discovery::Place &place);
	void leave();
	[[nodiscard]] std::string about(std::string_view public_key) const;
	void look_for_old_keys();
	void retire_previous_key();
	[[nodiscard]] Result<std::vector<std::string>> load_keys(); // with ring_mutex_, as is the next
	void save_last_keys() const;
	[[nodiscard]] std::vector<std::string> key_warnings() const;
	void set(std::string &field, const std::string &now); // a warning, logged when it changes
	[[nodiscard]] std::string key_path(std::string_view kind) const;

	const FabricConfig &config_;
	const std::vector<DeclaredMap> maps_;
	const SeedSource seed_source_;
	const Options options_;
	Trust trust_;
	std::atomic<bool> has_restrictions_ = false;
	std::optional<Discovery::Place> place_; // on the link's thread, as is the next
	unsigned failed_poll_count_ = 0;
	bool is_restoring_ = false; // on the fabric's thread

	mutable std::mutex ring_mutex_; // locked before mutex_
	std::optional<SharedKeys> keys_;
	std::optional<PreviousKey> previous_;

	mutable std::mutex mutex_;
	mutable std::condition_variable_any tried_;
	std::string fault_ = "it is starting", dns_fault_;
	bool has_tried_ = false, has_seeds_ = false;
	std::deque<std::pair<Instant, std::string>> notices_;
	FlapDetector flaps_;
	std::set<std::pair<fabric::NodeId, std::uint32_t>> forgotten_; // with the generation
	std::vector<fabric::StreamTarget> seeds_;
	std::shared_ptr<fabric::Service> service_;
	std::jthread thread_; // last: it uses the others
};

} // namespace neuwerk::daemon
