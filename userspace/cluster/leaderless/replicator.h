// Keeps a replica equal to those of the other members, and tracks which of them have stored a write.
#pragma once

#include "cluster/leaderless/replica.h"

#include <memory>

namespace neuwerk::leaderless {

struct PeerStatus {
	// The peer's disk has everything that this replica had at that Replica::sequence().
	std::uint64_t stored_sequence = 0;
	bool is_fetched = false; // This replica has fetched the peer's versions at least once.
	std::size_t held_here_count = 0, held_there_count = 0; // records with a timestamp in the future
	std::string fault;                                     // that the peer reports
	std::string fetch_error;                               // why this node cannot store its versions
};

// For one thread. Call tick() after every other call, after each write, and several times a second.
class Replicator {
public:
	Replicator(Host &host, Storage &storage, Replica &replica);
	~Replicator();

	void set_peers(const std::set<Id> &members); // Messages of all others are ignored.
	void set_fault(std::string fault);           // The peers show it.
	void receive(Id from, const std::string &bytes);
	void tick();

	[[nodiscard]] std::map<Id, PeerStatus> peers() const;

private:
	class Peer;

	Host &host_;
	Storage &storage_;
	Replica &replica_;
	std::string fault_;
	std::map<Id, std::unique_ptr<Peer>> peers_;
};

} // namespace neuwerk::leaderless
