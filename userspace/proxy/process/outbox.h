// Collects the events, rule hits, access log and name queries that the proxy sends to neuwerkd.
#pragma once

#include "base/clock.h"
#include "neuwerk/v1/proxy.pb.h"
#include "proxy/engine.h"
#include "policy/sets/tables/set_tables.h"

#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <set>
#include <tuple>

namespace neuwerk::proxy {

// Safe from every thread. Only take() waits.
class Outbox {
public:
	// These three bound one batch. Further events and hits are counted as lost, and a query fails.
	static constexpr int event_limit_count = 1024;
	static constexpr std::size_t rule_limit_count = 4096;
	static constexpr std::size_t query_limit_count = 1024;
	static constexpr std::size_t contact_limit_count = 4096; // of one batch
	static constexpr std::size_t text_limit_bytes = 256;     // of a name, method or path in an event
	// The records of the access log that wait, and those of one batch. Further ones are counted as lost.
	static constexpr std::size_t request_limit_count = 65536, request_batch_count = 512;
	static constexpr Duration query_timeout = std::chrono::seconds(10);

	// An allowed connection becomes an event only if its destination or name is watched in `sets`.
	explicit Outbox(const Clock &clock, sets::SetTables sets = {}) : clock_(clock), sets_(sets) {}

	void report(const Report &report);
	void log(const RequestRecord &record);
	void add(v1::Event event);
	void resolve(Lookup lookup, Dependencies::Resolved done);

	// Returns everything collected, after `wait` or as soon as there is a query or a full batch.
	[[nodiscard]] v1::ProxyBatch take(Duration wait);
	void put_back(v1::ProxyBatch batch); // Its reader has gone, so the next take() returns it.
	void answer(const v1::ProxyAnswer &answer);
	// Makes the next batch repeat the unanswered queries, for a new reader.
	void repeat_queries();
	// Fails the queries that are older than query_timeout. Call it periodically.
	void expire_queries();

	[[nodiscard]] std::uint64_t lost_count() const;

private:
	struct Query {
		Lookup lookup;
		Dependencies::Resolved done;
		Instant deadline;
	};
	using Rule = std::tuple<std::uint32_t, std::uint16_t, std::uint32_t>; // generation, group, rule

	const Clock &clock_;
	const sets::SetTables sets_;
	mutable std::mutex mutex_; // for the members below
	std::condition_variable has_work_;
	v1::ProxyBatch batch_, unsent_;
	std::deque<v1::ProxyRequest> requests_;
	std::map<Rule, std::uint64_t> hits_;
	std::set<std::pair<Address, Address>> contacts_; // client and server
	std::map<std::uint64_t, Query> queries_;         // by id, which ascends with time
	std::uint64_t last_id_ = 0, sent_id_ = 0;
	std::uint64_t lost_count_ = 0, reported_lost_count_ = 0;
};

} // namespace neuwerk::proxy
