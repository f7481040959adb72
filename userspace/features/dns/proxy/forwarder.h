// Sends queries to the upstreams, and merges equal ones.
//
// 1. The first healthy upstream is asked. After a quarter of the timeout, the next one is asked too, but its
//    answer waits while the preferred upstream is healthy.
// 2. An upstream that has stopped answering gets a health check after an eighth of the timeout. The check
//    distinguishes a slow name from a dead server.
// 3. An upstream is suspect if it sends nothing for a quarter of the timeout, and for twice its last response
//    time. Queries skip it, but it is still asked and waited for before a negative answer is accepted.
// 4. An upstream is silent after a socket error, or after a whole timeout without an answer to a query.
// 5. A suspect or silent upstream gets a copy of one query each second, until it answers.
#pragma once

#include "features/dns/proxy/answer.h"
#include "features/dns/proxy/settings.h"
#include "features/dns/proxy/wire.h"

#include <boost/container/small_vector.hpp>
#include <boost/unordered/unordered_flat_map.hpp>

#include <functional>
#include <list>
#include <map>
#include <unordered_map>

namespace neuwerk::names {

enum class Mismatch { txid, question, parse };

class Forwarder {
public:
	static constexpr std::size_t exchange_limit_count = 1 << 17, waiter_limit_count = 1 << 18;
	static constexpr std::size_t socket_limit_count = 1024; // a quarter of the host's source ports

	struct Waiter {
		Client client;
		Query query;
		// A verdict that depends only on the policy is valid while that generation is active.
		std::optional<NameVerdict> verdict = {};
		std::uint32_t generation = 0;
	};
	struct Outcome {
		std::string key;
		std::vector<Waiter> waiters;  // not empty
		std::optional<Answer> answer; // nullopt: no upstream gave one
		bool saw_mismatch;
		Duration time;
	};
	struct Dependencies {
		const Settings &settings;
		Wire &wire;
		std::function<Filter(std::string_view name)> filter;
		std::function<void(Outcome)> on_outcome;
		std::function<void(Mismatch, const Waiter *first)> on_mismatch; // null: of no known question
	};
	explicit Forwarder(Dependencies deps);

	[[nodiscard]] bool ask(Waiter waiter, UpstreamSet upstreams); // false: too many queries are waiting
	void receive(ChannelId channel, std::string_view message);
	void on_broken(ChannelId channel);
	void tick();
	[[nodiscard]] Instant deadline() const;

	[[nodiscard]] std::size_t waiter_count() const
	{
		return waiter_count_;
	}
	[[nodiscard]] bool is_silent(std::size_t upstream) const
	{
		return upstreams_.at(upstream).is_silent;
	}

	// It answers, but its latest answers were all errors such as SERVFAIL or REFUSED.
	[[nodiscard]] bool is_failing(std::size_t upstream) const;

private:
	struct Exchange;
	using Exchanges = std::list<Exchange>;
	using Timers = std::multimap<Instant, Exchanges::iterator>;
	struct Attempt {
		ChannelId channel;
		std::uint16_t id;
		std::size_t upstream;
		bool is_stream;
		Instant sent;
		std::string question; // in the case that was sent
	};
	// It outis up its outcome while attempts are open: their answers show that an upstream lives.
	struct Exchange {
		Outcome outcome;
		Instant begun, end;
		Timers::iterator timer;
		UpstreamSet usable;
		boost::container::small_vector<Attempt, 1> attempts = {}; // open ones
		UpstreamSet asked = 0, answered = 0;
		std::size_t answered_by = 0; // the upstream of outcome.answer
		std::size_t attempt_count = 0;
		Instant retry_due{}; // A timer before this time is for a health check.
		bool is_over = false, is_health_check = false;
	};
	struct Channel {
		std::size_t upstream;
		bool is_stream;
		Instant opened, answered = Instant::min();
		std::size_t sent_count = 0;
		boost::unordered_flat_map<std::uint16_t, Exchanges::iterator> open = {};
	};
	struct Health {
		std::array<ChannelId, 2> current{}; // for datagrams, for a stream; 0: none
		Instant answered = Instant::min(), probe_due{};
		std::uint64_t error_count = 0, folded_count = 0; // consecutive answers
		Instant alive = Instant::min(), check_due{};     // `alive` includes answers to health checks.
		Duration response_time{};                        // of the last answer
		bool is_suspect = false, is_silent = false;
	};

	// forwarder.cpp
	void advance(Exchanges::iterator exchange);
	[[nodiscard]] std::optional<std::size_t> next_upstream(const Exchange &exchange) const;
	void probe(Exchanges::iterator exchange, std::size_t chosen);
	void check_health(const Exchange &exchange);
	void note_response(const Exchange &exchange, const Attempt &attempt);
	[[nodiscard]] bool needs_skipped_upstream(const Exchange &exchange) const;
	void take(Exchanges::iterator exchange, const Attempt &attempt, Answer answer);
	[[nodiscard]] bool awaits_preferred(const Exchange &exchange) const;
	[[nodiscard]] bool accepts_case(const Attempt &attempt, std::string_view echoed,
					std::string_view key);
	void repeat(Exchanges::iterator exchange, std::size_t upstream, bool is_truncated);
	void note_stray(std::string_view message);
	void note_mismatch(Exchange *exchange, Mismatch kind);
	void finish(Exchanges::iterator exchange);
	void forget(Exchanges::iterator exchange);
	void schedule(Exchanges::iterator exchange, Instant due);

	// forwarder_channels.cpp
	void attempt(Exchanges::iterator exchange, std::size_t upstream, bool is_stream);
	Attempt end_attempt(Exchange &exchange, ChannelId channel, std::uint16_t id);
	[[nodiscard]] ChannelId channel_for(std::size_t upstream, bool is_stream);
	void retire(ChannelId channel);

	const Dependencies deps_;
	const Duration timeout_;
	std::vector<Health> upstreams_;
	Exchanges exchanges_;
	boost::unordered_flat_map<std::string_view, Exchanges::iterator> by_key_; // the unfinished exchanges
	Timers timers_;
	std::unordered_map<ChannelId, Channel> channels_;
	ChannelId last_channel_ = 0;
	Instant socket_due_{}; // a token bucket for new source ports
	std::size_t waiter_count_ = 0;
	std::string message_;
};

} // namespace neuwerk::names
