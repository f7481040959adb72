// Implements the joiner's side of enrolment without I/O: one request and its reply, and the retries over all
// seeds.
#pragma once

#include "cluster/enrolment/join_protocol.h"
#include "cluster/enrolment/join_server.h"
#include "cluster/pki/pki.h"

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cluster {

struct Joiner {
	std::string node_id;
	std::uint64_t incarnation;
	std::string instance_id;                   // random per process
	std::string endpoint;                      // advertised main address
	std::vector<std::string> extra_names = {}; // for the CSR, beside the endpoint's host
	Role role;
	// Of tls/node.key, saved before the first attempt: a node that dies between the server's commit and
	// its own save comes back with the key that the cluster knows.
	std::string key_pem;
	BootstrapToken token; // chosen once, before the first attempt
};

struct Enrolment {
	TlsFiles tls;
	std::string cluster_id;
	std::uint64_t raft_id;
	std::vector<KnownMember> members;
};

// One request with a nonce, an ephemeral key and a CSR of its own.
class JoinAttempt {
public:
	// Fails with invalid_argument for an endpoint or a name that no certificate can carry.
	[[nodiscard]] static Result<JoinAttempt> begin(const Joiner &joiner, std::int64_t now_ms);
	~JoinAttempt();
	JoinAttempt(JoinAttempt &&) noexcept = default;

	[[nodiscard]] const JoinRequest &request() const
	{
		return request_;
	}
	// Opens the answer and checks that the certificate is what was asked for: our key, our names, our
	// role, signed by the CA that came along. Fails with unauthenticated or corrupt.
	[[nodiscard]] Result<Enrolment> finish(const Joiner &joiner, const JoinReply &reply,
					       std::int64_t now_ms) const;

private:
	JoinAttempt() = default;
	JoinRequest request_;
	std::string client_private_key_;
};

// A round tries each seed until one enrols the node. The delay between rounds is 250 ms × 2^(n-1), at most 8
// s, plus up to 250 ms. The joiner gives up after this many refused rounds. Seeds that are unreachable or
// have no leader are retried indefinitely, at least every 2 s, because an election takes less. That is a
// tenth of a seed's rate limit for one address.
inline constexpr unsigned join_attempt_limit_count = 8;
inline constexpr std::chrono::milliseconds join_first_delay{250};
inline constexpr std::chrono::milliseconds join_longest_delay{8000};
inline constexpr std::chrono::milliseconds join_longest_waiting{2000}; // jitter included
inline constexpr std::chrono::milliseconds join_jitter{250};
inline constexpr std::string_view no_seed_answers = "join: no seed answers: "; // a report prefix
// After the n-th round, n from 1. `jitter_permille`: 0 to 1000 of join_jitter.
[[nodiscard]] std::chrono::milliseconds join_delay(unsigned round, unsigned jitter_permille);

struct JoinMeans {
	std::function<JoinAnswer(const std::string &seed, const JoinRequest &)> call;
	// Between rounds, and for 0 ms between seeds; false: the process stops, give up.
	std::function<bool(std::chrono::milliseconds)> wait;
	std::function<std::int64_t()> now_ms;         // Unix time
	std::function<unsigned()> random_permille;    // 0 to 1000
	std::function<void(std::string_view)> report; // one line for each round that failed
};
// Blocks only in `call` and `wait`. Fails with the kind and message of the last refusal, or with unavailable
// if `wait` returned false before any refusal. Fails with invalid_argument if there are no seeds or
// JoinAttempt::begin fails.
[[nodiscard]] Result<Enrolment> enrol(const Joiner &joiner, const std::vector<std::string> &seeds,
				      const JoinMeans &means);

} // namespace neuwerk::cluster
