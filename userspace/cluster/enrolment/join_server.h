// The node's answer to who wants to join: pure rules over the leader's records; sockets are join_listener's.
//
//   1. source within its rate?       else RESOURCE_EXHAUSTED
//   2. not the leader?               the leader answers, or UNAVAILABLE
//   3. version 2, every field well-formed?                     FAILED_PRECONDITION, INVALID_ARGUMENT
//   4. token known, valid now, HMAC right?                     UNAUTHENTICATED, one text for all three
//   5. clocks fit: the leader's for a certificate, the joiner's within 5 minutes? FAILED_PRECONDITION
//      nonce never seen?                                        UNAUTHENTICATED
//   6. token for this role and not used up? not removed?       PERMISSION_DENIED
//   7. CSR by its own key, naming the endpoint alone?          INVALID_ARGUMENT
//   8. node id free, the same process, the same key, or silent at the same address? ALREADY_EXISTS
//   9. feature level, an address where nobody else answers, room for one more voter? FAILED_PRECONDITION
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

// gRPC's words for a refusal, without gRPC.
enum class JoinStatus {
	invalid_argument,
	unauthenticated,
	permission_denied,
	already_exists,
	failed_precondition,
	resource_exhausted,
	unavailable,
	internal,
	forgotten, // the joiner's files are from before it joined anew
};
struct JoinRefusal {
	JoinStatus status;
	std::string what; // for the joiner: nothing that helps to guess a token
};
using JoinAnswer = tl::expected<JoinReply, JoinRefusal>;

inline constexpr std::int64_t clock_window_ms = 300'000;
inline constexpr std::size_t store_node_limit_count = 15; // voters and those who wait to be

struct JoinTime {
	Instant monotonic;
	std::int64_t unix_ms;           // by this node's clock, as whoever checks certificates here
	std::int64_t correction_ms = 0; // to the time of the members' majority
	// How far the clock of each other member that is heard is ahead of this one.
	std::vector<std::int64_t> ahead_ms = {};

	// What a joiner's clock and the dates of its token are compared with.
	[[nodiscard]] std::int64_t agreed_ms() const
	{
		return unix_ms + correction_ms;
	}
};

// For the security log and alarms. What the joiner sent is cut to a line of printable ASCII.
struct JoinEvent {
	enum class Kind { joined, refused, duplicate_node_id };
	Kind kind;
	std::string source;   // address of who asked
	std::string node_id;  // as asked; may be no UUID
	std::string endpoint; // as asked
	std::string detail;   // all that we know, also what the joiner is not told
};

// Everything is called on the thread that answers; several may at once.
struct JoinSurroundings {
	std::shared_ptr<LeaderRecords> records;
	std::function<Result<BootstrapTokens>()> tokens; // the file, read anew
	std::function<Result<RootKey>()> root_key;
	std::function<bool()> is_leader;
	// Carries a request to the leader and its answer back; unavailable where none is known.
	std::function<JoinAnswer(const JoinRequest &, const std::string &source)> forward;
	// Whether the process that holds this record is heard of: a stream, a recent heartbeat.
	std::function<bool(const NodeRecord &)> is_alive;
	std::function<void(const JoinEvent &)> on_event;
	std::vector<std::string> allowed_names = {}; // that any CSR may carry beside its endpoint's host
	std::int64_t certificate_life_s = node_certificate_life_s;
};

// Safe from every thread.
class JoinServer {
public:
	explicit JoinServer(JoinSurroundings surroundings);
	~JoinServer();

	// For requests from the join listener. `source` without port.
	[[nodiscard]] JoinAnswer answer(const JoinRequest &request, const std::string &source,
					const JoinTime &now);
	// For requests that another node forwarded over mTLS; that node has counted them. Fails with
	// UNAVAILABLE on a node that does not lead: they are not passed on twice.
	[[nodiscard]] JoinAnswer answer_forwarded(const JoinRequest &request, const std::string &source,
						  const JoinTime &now);

private:
	struct State;
	std::unique_ptr<State> state_;
};

} // namespace neuwerk::cluster
