// What the API asks of the appliance itself; daemon/ implements it. Every call is safe from every thread and
// may block.
#pragma once

#include "api/handling/policy_control.h"
#include "api/http/http.h"
#include "base/address.h"
#include "base/result.h"
#include "model/packet.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace neuwerk::api {

// A query of §5.8: OR within a list, AND across; an empty list: all. Texts are compared without case.
struct FindingFilter {
	std::vector<std::string> policy_ids, types, source_groups;
	std::optional<std::int64_t> since_s, until_s; // Unix time
	std::uint32_t limit = 500;                    // 1 to 10000
	std::vector<Network> sources = {};
	std::vector<std::string> names = {};                             // entries as in match.hosts
	std::vector<std::pair<std::uint16_t, std::uint16_t>> ports = {}; // first to last
};

// One of each list that is not empty.
struct FlowFilter {
	std::uint32_t limit = 0;                                         // of those that pass; 0: all
	std::vector<Network> networks = {};                              // inside, remote or external address
	std::vector<std::pair<std::uint16_t, std::uint16_t>> ports = {}; // first to last, of either end
	std::vector<std::uint8_t> protocols = {};
	std::vector<std::string> states = {};
	std::vector<std::string> rules = {}; // "group/rule" that lets them pass, or "group"
};

// Grants that have all that is given.
struct NameFilter {
	std::string name = {};
	std::optional<Address> address = {}, client = {};
	std::size_t limit;
};

// How long the answer to a write under an Idempotency-Key is remembered.
inline constexpr std::int64_t answer_memory_ms = 600'000;

// A flow report as the filters of the wiretap (§7) see it.
struct WiretapFlow {
	model::Packet packet;
	std::string_view hostname; // empty: unknown
};
using WiretapFilter = std::function<bool(const WiretapFlow &)>; // safe from every thread

// All answers are JSON; the shapes are documented with the routes.
class Appliance {
public:
	virtual ~Appliance() = default;

	// Questions about packets and documents; nothing is written.
	[[nodiscard]] virtual Result<std::string> explain(const std::string &question) = 0;
	// `from`/`to`: documents; what was added, removed, changed and which verdicts differ.
	[[nodiscard]] virtual Result<std::string> diff_policies(const std::string &from,
								const std::string &to) = 0;
	[[nodiscard]] virtual Result<std::string> test_policy(const std::string &document) = 0;

	// Diagnosis.
	[[nodiscard]] virtual std::string readiness(bool dataplane_only, bool &is_ready) = 0;
	[[nodiscard]] virtual Result<std::string> node_status() = 0;
	[[nodiscard]] virtual Result<std::string> counters() = 0;
	[[nodiscard]] virtual Result<std::string> flows(const FlowFilter &filter) = 0;
	[[nodiscard]] virtual Result<std::string> nat() = 0;
	[[nodiscard]] virtual Result<std::string> stats() = 0; // §5.7; from a snapshot at most 1 s old
	// That snapshot, where one is at hand; never waits.
	[[nodiscard]] virtual std::optional<std::string> recent_stats() = 0;
	[[nodiscard]] virtual Result<std::string> dns_cache() = 0;
	[[nodiscard]] virtual Result<std::string> dns_grants(const NameFilter &filter) = 0;
	[[nodiscard]] virtual Result<std::string> explain_name(const std::string &name,
							       const Address &client) = 0;
	[[nodiscard]] virtual Result<std::shared_ptr<StreamSource>> events() = 0; // every event, as SSE
	[[nodiscard]] virtual Result<std::shared_ptr<StreamSource>> wiretap(const WiretapFilter &wanted) = 0;
	// Both answer the items of this node, a JSON array; the envelope of §4.2 is the route's.
	[[nodiscard]] virtual Result<std::string> audit_findings(const FindingFilter &filter) = 0;
	[[nodiscard]] virtual Result<std::string> policy_telemetry() = 0;
	[[nodiscard]] virtual Result<std::string> sysdump() = 0; // bytes of a tar.gz
};

} // namespace neuwerk::api
