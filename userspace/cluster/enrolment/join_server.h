// Answers join requests by applying these rules to the leader's store. join_listener has the sockets.
//
//   1. source within its rate?       else RESOURCE_EXHAUSTED
//   2. not the leader?               the leader answers, or UNAVAILABLE
//   3. version 2, every field well-formed?                     FAILED_PRECONDITION, INVALID_ARGUMENT
//   4. token known, valid now, HMAC right?                     UNAUTHENTICATED, one text for all three
//   5. leader's clock fit to date a certificate, joiner's within 5 minutes? FAILED_PRECONDITION
//      nonce never seen?                                       UNAUTHENTICATED
//   6. token for this role and not used up? not removed?       PERMISSION_DENIED
//   7. CSR self-signed, naming only the endpoint?              INVALID_ARGUMENT
//   8. node id free, the same process, the same key, or silent at the same address? ALREADY_EXISTS
//   9. feature level supported, no live node at the address, a free voter slot? FAILED_PRECONDITION
//  10. ticket, certificate serial, root key copy, nonce and use of the token: one transaction
#pragma once

#include "base/clock.h"
#include "cluster/enrolment/join_limits.h"
#include "cluster/enrolment/join_protocol.h"
#include "cluster/pki/authority.h"
#include "cluster/pki/pki.h"
#include "store/state/state.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::cluster {

// Mirrors gRPC's status codes without depending on gRPC.
enum class JoinStatus {
	invalid_argument,
	unauthenticated,
	permission_denied,
	already_exists,
	failed_precondition,
	resource_exhausted,
	unavailable,
	internal,
	forgotten, // the joiner's files predate its rejoin
};
struct JoinRefusal {
	JoinStatus status;
	std::string what; // for the joiner: nothing that helps to guess a token
};
using JoinAnswer = std::expected<JoinReply, JoinRefusal>;

inline constexpr std::int64_t clock_window_ms = 300'000;
inline constexpr std::size_t store_node_limit_count = 15; // active and pending voters

struct JoinTime {
	Instant monotonic;
	std::int64_t unix_ms;           // by this node's clock, which also checks certificates here
	std::int64_t correction_ms = 0; // to the time of the members' majority
	// How far the clock of each other reachable member is ahead of this one.
	std::vector<std::int64_t> ahead_ms = {};

	// Returns the time against which a joiner's clock and its token's validity are checked.
	[[nodiscard]] std::int64_t agreed_ms() const
	{
		return unix_ms + correction_ms;
	}
};

// For the security log and alarms. What the joiner sent is cut to a line of printable ASCII.
struct JoinEvent {
	enum class Kind { joined, refused, duplicate_node_id };
	Kind kind;
	std::string source;   // the requester's address
	std::string node_id;  // as sent; not necessarily a UUID
	std::string endpoint; // as sent
	std::string detail;   // includes details that the joiner does not get
};

// The callbacks run on the request's thread, possibly concurrently.
struct JoinSurroundings {
	std::shared_ptr<LeaderRecords> records;
	std::function<Result<BootstrapTokens>()> tokens; // rereads the file
	std::function<Result<RootKey>()> root_key;
	std::function<bool()> is_leader;
	// Carries a request to the leader and its answer back; unavailable where none is known.
	std::function<JoinAnswer(const JoinRequest &, const std::string &source)> forward;
	// Whether the process of this record has an open stream or a recent heartbeat.
	std::function<bool(const NodeRecord &)> is_alive;
	std::function<void(const JoinEvent &)> on_event;
	std::vector<std::string> allowed_names = {}; // that any CSR may carry beside its endpoint's host
	std::int64_t certificate_life_s = node_certificate_life_s;
};

// Safe from every thread.
class JoinServer {
public:
	explicit JoinServer(JoinSurroundings deps);
	~JoinServer();

	// For requests from the join listener. `source` without port.
	[[nodiscard]] JoinAnswer answer(const JoinRequest &request, const std::string &source,
					const JoinTime &now);
	// For requests that another node has rate-limited and forwarded over mTLS. A non-leader fails with
	// UNAVAILABLE, so a request is never forwarded twice.
	[[nodiscard]] JoinAnswer answer_forwarded(const JoinRequest &request, const std::string &source,
						  const JoinTime &now);

private:
	struct State;
	std::unique_ptr<State> state_;
};

} // namespace neuwerk::cluster
