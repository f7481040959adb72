// Replicates maps to all members. An update is pushed to a few members, which forward it once. Anti-entropy
// with one member per second repairs the gaps. It runs less often while nothing changes.
#pragma once

#include "cluster/fabric/clock_witnesses.h"
#include "cluster/fabric/membership.h"
#include "cluster/fabric/replicated_map.h"

namespace neuwerk::fabric {

class Replication {
public:
	// Called for every new entry. Returning false rejects the entry.
	using Gate = std::function<bool(const wire::Entry &)>;
	struct Replica {
		ReplicatedMap map;
		// With a gate the map is a log: entries are broadcast, and only the local horizon removes
		// them.
		Gate gate;
		bool is_caught_up;
		Instant catch_up_deadline;
		std::set<std::string> unpushed; // keys
	};

	Replication(Context &context, Messenger &messenger, Membership &membership);

	Replica &add(const MapSettings &settings, Gate gate = {});
	[[nodiscard]] Replica *find(std::string_view name) const;

	// Returns a stamp above all seen so far. Fails with unavailable while peers report that our clock is
	// wrong.
	[[nodiscard]] Result<Stamp> next_stamp(Stamp at_least = 0);
	void write(Replica &replica, const wire::Entry &entry);
	bool take(Replica &replica, const wire::Entry &entry); // from a peer; false: not new, or refused

	void receive(NodeId from, const wire::Message &message);
	void push(); // sends pending updates now
	void tick();
	[[nodiscard]] Instant deadline() const
	{
		return std::min(round_due_, push_due_);
	}

	[[nodiscard]] bool is_caught_up() const;
	[[nodiscard]] bool is_clock_off() const
	{
		return witnesses_.say_it_is_off();
	}

private:
	// replication.cpp
	[[nodiscard]] Stamp latest_plausible() const;
	void notice_clock_set_back();
	void store(Replica &replica, const wire::Entry &entry);
	void spread(Replica &replica, const wire::Entry &entry);
	void receive_broadcast(std::string_view data);
	void receive(Replica &replica, const wire::Entries &entries);
	[[nodiscard]] std::vector<Recipient> some_of(std::vector<Recipient> chosen);
	void run_round();
	void note_activity(); // notes that replicas may differ
	[[nodiscard]] bool is_comparison_due();

	// anti_entropy.cpp
	[[nodiscard]] wire::Message summary(const Replica *only = nullptr) const;
	void receive(Replica &replica, const wire::Summary::Map &theirs);
	void receive(const Replica &replica, const wire::Digests &theirs);
	void receive(const Replica &replica, const wire::Versions &theirs);
	void send_versions(const Replica &replica, const std::vector<std::uint32_t> &buckets,
			   wire::Versions versions);
	void extend_catch_up_deadline(Replica &replica) const;

	static constexpr std::size_t entries_limit_bytes = 1 << 20; // of one message, and one entry more

	Context &context_;
	Messenger &messenger_;
	Membership &membership_;
	std::map<std::string, std::unique_ptr<Replica>, std::less<>> replicas_;
	ClockWitnesses witnesses_;
	Stamp last_stamp_ = 0;
	std::uint64_t state_of_last_round_ = 0;
	Instant quiet_from_, last_comparison_;
	Instant round_due_, push_due_ = Instant::max(), last_push_ = Instant::min();
};

} // namespace neuwerk::fabric
