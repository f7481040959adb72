// This node in one fabric. A thread starts the member as soon as its key and address are known, follows DNS,
// and starts it anew when its address changes.
#pragma once

#include "daemon/gossip/discovery.h"
#include "daemon/gossip/shared_keys.h"
#include "daemon/gossip/trust.h"

#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>

namespace neuwerk::daemon {

// Safe from every thread but the member's own, on which the callbacks run.
class Link final : fabric::Listener {
public:
	struct Parts {
		const FabricConfig &config;
		fabric::Settings settings; // name, zone, release and maps
		const SecretPlaces &secrets;
		std::string directory, node_id;
		std::function<std::vector<std::string>()> saved_events;
		std::function<void(const fabric::Event &)> on_event;
		std::function<void(Link &, fabric::NodeId from, std::string_view message)> on_direct;
		// On the link's thread: that member lacks the primary which a rotation has brought.
		std::function<void(Link &, fabric::NodeId, const std::string &primary)> on_behind;
		std::function<void(std::string_view map, const std::string &value)> on_entry;
	};
	struct View {
		std::string fault; // why this node is no member; empty: it is one
		fabric::Status status;
		std::vector<fabric::Member> members; // this one first
		bool is_alone = false;               // though it knows of peers
		std::vector<std::string> warnings;
	};

	explicit Link(Parts parts);
	void start();
	void await_first_attempt(Instant until) const;
	void stop();

	[[nodiscard]] const FabricConfig &config() const
	{
		return parts_.config;
	}
	[[nodiscard]] const Trust &trust() const
	{
		return trust_;
	}
	[[nodiscard]] Result<std::shared_ptr<fabric::Service>> service() const; // fails with unavailable
	// `task` takes the Fabric and returns a Result.
	template <typename Task>
	auto call(const Task &task) const
	{
		return service().and_then([&](const auto &running) { return running->call(task); });
	}
	[[nodiscard]] std::vector<fabric::Member> members() const;
	[[nodiscard]] View view() const;
	// It is about to start, or to hear what happened before that.
	[[nodiscard]] bool is_catching_up() const;

	// Of this member alone; saved when it returns. What is so already is no error.
	[[nodiscard]] Result<> change_ring(const v1::gossip::RingChange &change);

private:
	void on_notice(const fabric::Notice &notice) override;
	void on_event(const fabric::Event &event) override;
	void on_direct(fabric::NodeId from, std::string_view message) override;
	void on_entry(std::string_view map, const std::string &value) override
	{
		parts_.on_entry(map, value);
	}
	[[nodiscard]] bool may_emit(std::string_view, std::string_view public_key) const override;

	void run(const std::stop_token &stop);
	[[nodiscard]] Duration poll(Discovery &discovery); // until the next one
	[[nodiscard]] Result<> join(const Discovery::Place &place);
	void leave();
	void look_for_old_keys();
	void set(std::string &field, const std::string &now); // a warning, logged when it changes
	[[nodiscard]] std::string ring_path() const;

	const Parts parts_;
	const Trust trust_;
	std::optional<Discovery::Place> place_; // on the link's thread, as is the next
	unsigned failed_poll_count_ = 0;
	bool is_restoring_ = false; // on the member's thread

	mutable std::mutex ring_mutex_; // before the next
	std::optional<SharedKeys> keys_;

	mutable std::mutex mutex_;
	mutable std::condition_variable_any tried_;
	std::string fault_ = "it is starting", dns_fault_;
	bool has_tried_ = false, has_seeds_ = false;
	std::deque<std::pair<Instant, std::string>> notices_;
	std::shared_ptr<fabric::Service> service_;
	std::jthread thread_; // last: it uses the others
};

} // namespace neuwerk::daemon
