// Implements the DNS proxy, without sockets, threads or a clock of its own.
//
//   query ─► rate of its client ─► policy ─► cache, or the upstreams ─► policy again ─► grants ─► reply
//
// No address leaves in a reply before packets to it pass. The host hands in messages, and calls tick() at
// deadline(), which any other call may move. One thread at a time.
#pragma once

#include "features/dns/proxy/grants.h"
#include "features/dns/proxy/held_answers.h"
#include "features/dns/proxy/settings.h"
#include "features/dns/proxy/wire.h"
#include "telemetry/events/dns_events.h"
#include "telemetry/events/event_feed.h"

#include <map>

namespace neuwerk::names {

// The outcomes of a query. Only the first one is an allow.
// clang-format off
#define NW_DNS_REASONS(X) \
	X(policy_allow) X(policy_deny) X(parse_error) X(unsupported_src_ip) X(policy_unavailable) X(upstream_error) \
	X(upstream_mismatch) X(rate_limited) X(overloaded) X(protected_address) X(not_granted) X(other_resolver)
// clang-format on
enum class Reason {
#define NW_DNS_REASON(name) name,
	NW_DNS_REASONS(NW_DNS_REASON) count
#undef NW_DNS_REASON
};
inline constexpr const char *reason_names[] = {
#define NW_DNS_REASON_NAME(name) #name,
	NW_DNS_REASONS(NW_DNS_REASON_NAME)
#undef NW_DNS_REASON_NAME
};
[[nodiscard]] std::string rcode_name(std::size_t rcode); // "NXDOMAIN"

struct Counts {
	static constexpr std::size_t group_limit_count = 4096; // further ones count as "default"
	static constexpr std::array<double, 11> time_bounds_s{.005, .01, .025, .05, .1, .25,
							      .5,   1,   2.5,  5,   10};
	struct Group {
		std::array<std::uint64_t, static_cast<std::size_t>(Reason::count)> queries{};
		std::array<std::uint64_t, 3> mismatches{};                   // txid, question, parse
		std::array<std::uint64_t, time_bounds_s.size() + 1> times{}; // of upstreams; not cumulative
		double time_sum_s = 0;
	};
	std::map<std::string, Group, std::less<>> groups;
	std::uint64_t nxdomain_policy = 0, nxdomain_upstream = 0, nxdomain_mismatch = 0;
	std::uint64_t cache_hits = 0, stale_answers = 0, cached = 0, waiting = 0;
	std::vector<bool> silent, failing; // of each upstream
	WaitCounts zone_waits;
};

// Why a name is denied or allowed, for people.
[[nodiscard]] std::string describe_verdict(const NameRules &rules, const NameVerdict &verdict);
inline constexpr const char *closed_reason = "denied: dns.close forbids other resolvers";
[[nodiscard]] bool is_closed(const Settings &settings, std::string_view name);

// What a client would get.
struct Probe {
	std::shared_ptr<const GrantPolicy> policy; // null: no policy is active
	NameVerdict verdict;
	Reason reason;
	std::string response; // NOERROR, NXDOMAIN and so on
	std::string why;      // the extended error; may be empty
	std::string origin;   // the allowed name of which this one is an alias target; may be empty
	std::vector<Address> addresses;
	std::vector<Alias> aliases;

	[[nodiscard]] bool is_allowed() const;
	[[nodiscard]] std::string explanation() const;
};

struct Answer;
// Receives the outcome of Proxy::refresh(). The answer is null if no upstream gave one.
using RefreshListener = std::function<void(const Question &, const Answer *)>;

class Proxy {
public:
	struct Dependencies { // must outlive the proxy
		const Settings &settings;
		Grants &grants;
		Wire &wire;
		telemetry::EventFeed &events;
		RefreshListener on_refreshed = [](const Question &, const Answer *) {};
		Zone *zone = nullptr;
	};
	explicit Proxy(Dependencies deps);
	~Proxy();

	// Returns whether a reply was sent or will be sent.
	bool receive(const Client &client, std::string_view message);
	void receive(ChannelId channel, std::string_view message);
	// Resolves the name as if the client had asked. It creates no grant or finding.
	void probe(const Address &client, const Question &question, std::function<void(Probe)> on_result);
	// The same with all effects of a client's query: grants, records, counters and the rate limit.
	void resolve(const Address &client, const Question &question, std::function<void(Probe)> on_result,
		     ProxiedServer server = {});
	void refresh(const Question &question); // from Grants::take_refreshes, or a Prefetcher
	void on_broken(ChannelId channel);
	void on_delivered(Ticket ticket, bool is_confirmed); // from the listener of the Zone
	void tick();
	[[nodiscard]] Instant deadline() const;

	[[nodiscard]] bool is_idle() const; // no client waits
	[[nodiscard]] Counts counts() const;

private:
	class Core;
	std::unique_ptr<Core> core_;
};

} // namespace neuwerk::names
