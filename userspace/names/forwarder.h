// Questions on their way to the upstreams. Equal ones are asked once; none waits for another.
//
// The first upstream that is not silent is asked. If it takes longer than usual the next one is asked too,
// and the first good answer wins. An upstream is silent while it has answered nothing since such a delay;
// once a second it gets a copy of a question, so that it is seen to come back.
#pragma once

#include "names/answer.h"
#include "names/settings.h"
#include "names/wire.h"

#include <functional>
#include <list>
#include <map>
#include <unordered_map>

namespace neuwerk::names {

enum class Mismatch { txid, question, parse };

class Forwarder {
public:
	static constexpr std::size_t exchange_limit_count = 1 << 17, waiter_limit_count = 1 << 18;
	static constexpr std::size_t socket_limit_count = 256;

	struct Waiter {
		Client client;
		Query query;
	};
	struct Outcome {
		std::string key;
		std::vector<Waiter> waiters;  // not empty
		std::optional<Answer> answer; // nullopt: no upstream gave one
		bool saw_mismatch;
		Duration time;
	};
	struct Parts {
		const Settings &settings;
		Wire &wire;
		std::function<Filter()> filter;
		std::function<void(Outcome)> on_outcome;
		std::function<void(Mismatch, const Waiter *first)> on_mismatch; // null: of no known question
	};
	explicit Forwarder(Parts parts);

	[[nodiscard]] bool ask(const Client &client, const Query &query); // false: too many wait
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
	// It outlives its outcome while attempts are open: their answers show that an upstream lives.
	struct Exchange {
		Outcome outcome;
		Instant begun, end;
		Timers::iterator timer;
		std::vector<Attempt> attempts = {}; // open ones
		std::uint32_t asked = 0;            // a bit for each upstream
		std::size_t attempt_count = 0;
		bool is_over = false;
	};
	struct Channel {
		std::size_t upstream;
		bool is_stream;
		Instant opened, answered = Instant::min();
		std::size_t sent_count = 0;
		std::unordered_map<std::uint16_t, Exchanges::iterator> open = {};
	};
	struct Health {
		std::array<ChannelId, 2> current{}; // for datagrams, for a stream; 0: none
		Instant answered = Instant::min(), probe_due{};
		Duration usual_time;
		bool is_silent = false;
	};

	// forwarder.cpp
	void go_on(Exchanges::iterator exchange);
	[[nodiscard]] std::optional<std::size_t> next_upstream(const Exchange &exchange) const;
	void probe(Exchanges::iterator exchange, std::size_t chosen);
	void take(Exchanges::iterator exchange, const Attempt &attempt, std::optional<Answer> answer);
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

	const Parts parts_;
	const Duration timeout_;
	std::vector<Health> upstreams_;
	Exchanges exchanges_;
	std::unordered_map<std::string_view, Exchanges::iterator> by_key_; // those that are not over
	Timers timers_;
	std::unordered_map<ChannelId, Channel> channels_;
	ChannelId last_channel_ = 0;
	std::size_t waiter_count_ = 0;
	std::string message_;
};

} // namespace neuwerk::names
