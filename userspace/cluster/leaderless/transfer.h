// Copies the versions that one replica lacks from another: first their list, then their content in chunks.
#pragma once

#include "cluster/leaderless/replica.h"

#include "neuwerk/v1/leaderless.pb.h"

#include <deque>

namespace neuwerk::leaderless {

namespace wire = v1::leaderless;

// Answers the requests of one peer.
class Upload {
public:
	Upload(const Replica &replica, const Storage &storage) : replica_(replica), storage_(storage) {}

	[[nodiscard]] wire::Listing list(const wire::ListRequest &request) const;
	[[nodiscard]] wire::Chunk fetch(const wire::FetchRequest &request);

private:
	[[nodiscard]] std::string pack(const wire::FetchRequest &request) const;

	const Replica &replica_;
	const Storage &storage_;
	Id batch_id_ = 0;
	std::string batch_;
};

// One pass over all buckets of a peer.
class Download {
public:
	Download(Host &host, Replica &replica, const Storage &storage);

	[[nodiscard]] bool is_done() const;
	[[nodiscard]] wire::Message request() const; // Send it until receive() gets its reply.
	[[nodiscard]] bool awaits(const wire::Message &reply) const;
	// An error ends the download. not_found: the peer has changed meanwhile.
	[[nodiscard]] Result<> receive(const wire::Message &reply);

	std::set<std::string> held_names;

private:
	[[nodiscard]] Result<> take_listing(const wire::Listing &listing);
	[[nodiscard]] Result<> take_chunk(const wire::Chunk &chunk);
	[[nodiscard]] Result<> store_batch();

	Host &host_;
	Replica &replica_;
	const Storage &storage_;
	Id request_id_, batch_id_;
	std::uint32_t next_bucket_ = 0;
	std::deque<Id> wanted_; // of one listing
	std::string batch_;
};

} // namespace neuwerk::leaderless
