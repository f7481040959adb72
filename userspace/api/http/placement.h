// Decides which cluster member answers a request that the router has admitted. The first rule applies:
//
// 1. The route has Placement::here: this node handles it.
// 2. This node leads: it handles the request. Before a read it confirms its leadership.
// 3. A leader is known: the request is forwarded, or fails with 502. With api.routing off, the answer is 421.
// 4. The route allows a stale answer: this node handles it, and sets X-Cluster-Stale: true.
// 5. The request waits briefly for the next leader, and then fails with 503 and Retry-After: 1.
//
// A forwarded request is handled or refused, and never forwarded again.
#pragma once

#include "api/http/router.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

namespace neuwerk::api {

// A request is retried once at a new leader if the old one did not process it, because it had lost the
// leadership or became unreachable first. A request with an unknown outcome is retried only if it is
// idempotent: a read, or a write with an Idempotency-Key.
inline constexpr int pass_attempt_count = 2;

// The status for a forwarded request that would need forwarding again (Loop Detected, RFC 5842).
inline constexpr int passed_twice_status = 508;

// Safe from every thread.
class Placing {
public:
	// `cluster` is null on a standalone node. At most `pass_limit_count` requests wait for the leader at
	// a time, because each occupies a worker and local routes need some too.
	explicit Placing(Cluster *cluster,
			 std::size_t pass_limit_count = pass_limit_of(ServerLimits{}.worker_count),
			 bool passes_requests = true)
	    : cluster_(cluster), pass_limit_count_(pass_limit_count), passes_requests_(passes_requests)
	{
	}
	[[nodiscard]] static constexpr std::size_t pass_limit_of(std::size_t worker_count)
	{
		return std::max<std::size_t>(1, worker_count * 3 / 4);
	}

	// Returns whether this node always handles the route, so that it may answer on the I/O thread.
	[[nodiscard]] bool is_here(const Router::Match &match) const;
	// Answers a client's request that the router has admitted. It blocks.
	[[nodiscard]] Response answer(const Router::Decision &decision, const Head &head) const;
	// Does the same for a request that another member has forwarded.
	[[nodiscard]] Response answer_passed(const Router::Decision &decision, const Head &head) const;
	// Adds X-Cluster-Index, unless the node that handled the request has set it.
	void stamp(Response &response) const;

private:
	struct Freshness {                          // the freshness that the client requires
		bool is_local = false;              // ?consistency=local
		std::optional<std::uint64_t> index; // X-Cluster-Min-Index
	};
	[[nodiscard]] static Result<Freshness> freshness_of(const Request &request);
	// Handles the request if this node is responsible, and otherwise calls `otherwise`. With `goes_on`,
	// it also calls `otherwise` if this node loses the leadership during an idempotent request.
	template <typename Otherwise>
	[[nodiscard]] Response handle_or(const Router::Decision &decision, const Head &head, bool goes_on,
					 const Otherwise &otherwise) const;
	[[nodiscard]] Response handle(const Router::Decision &decision, const Request &request) const;
	[[nodiscard]] Response handle_from(const Freshness &freshness, const Router::Decision &decision,
					   const Request &request) const;
	[[nodiscard]] Response without_leader(const Freshness &freshness, const Router::Decision &decision,
					      const Request &request) const;
	[[nodiscard]] Response elsewhere(const Freshness &freshness, RaftView raft_view,
					 const Router::Decision &decision, const Head &head) const;

	struct Place { // counts a request while it waits for the leader
		std::atomic<std::size_t> &count;
		const std::size_t before = count++;
		~Place()
		{
			count--;
		}
	};
	[[nodiscard]] RaftView await_leader(const std::string &last) const;
	[[nodiscard]] Response misdirected(const Freshness &freshness, const std::string &leader,
					   const Router::Decision &decision, const Request &request) const;
	[[nodiscard]] Response overloaded() const;
	[[nodiscard]] Result<Response> pass(const std::string &node_id, const Head &head) const;

	Cluster *cluster_;
	const std::size_t pass_limit_count_;
	const bool passes_requests_;
	mutable std::atomic<std::size_t> passing_count_ = 0;
};

// Prepares a request for another member: it drops the hop-by-hop headers and marks it as forwarded.
[[nodiscard]] PassedRequest passed_request(const Head &head);
// Converts a forwarded request for the receiver's router.
[[nodiscard]] Head head_of(PassedRequest passed);

} // namespace neuwerk::api
