// Merges equal events in memory, and limits the records that one minute adds.
#pragma once

#include "telemetry/history/record.h"

#include <boost/unordered/unordered_flat_map.hpp>

#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <vector>

namespace neuwerk::history {

// Safe from every thread. No call waits for I/O.
class Aggregator {
public:
	static constexpr std::size_t record_limit_count = 32'768; // in a minute, for all clients
	// Beyond that limit, only known clients get records. A flood from forged addresses does not hide
	// them.
	static constexpr std::size_t known_limit_count = 4096, reserve_count = 16;
	static constexpr std::size_t pending_limit_count = 131'072;

	struct Entry {
		Record record; // The amounts are those since the last take().
		bool is_pending = false;
	};
	using Handle = std::shared_ptr<Entry>;

	// The limit applies to each kind, verdict and direction of a client. The seed makes the ids of nodes
	// differ.
	Aggregator(std::size_t client_limit_count, std::uint64_t seed)
	    : client_limit_count_(client_limit_count), seed_(seed)
	{
	}

	Handle add(const Record &record);
	// `last_ms` is the Unix time of the last packet of `more`, or 0.
	void add_to(const Handle &entry, const Amounts &more, std::int64_t last_ms = 0);
	// Takes amounts out of `from`, and adds them to `to`.
	void move(const Handle &from, const Handle &to, const Amounts &moved);
	// Moves the amounts of `record` from an entry to that record, and returns its entry. Corrections have
	// limits of their own, as high as the others. Beyond them, the amounts stay and `from` is returned.
	[[nodiscard]] Handle correct(const Handle &from, const Record &record);
	// Amounts are negative if they have moved out of a record that was taken before.
	[[nodiscard]] std::vector<Record> take();
	void start_minute(const std::vector<Address> &known);
	[[nodiscard]] Record record_of(const Handle &entry) const;
	[[nodiscard]] std::uint64_t lost_count() const;

private:
	struct Share {
		std::size_t count = 0;
		std::size_t correction_count = 0;
		Handle sum; // of the events beyond the limit
	};

	[[nodiscard]] std::int64_t id_of(const Record &record) const;
	[[nodiscard]] Handle entry_within_limits(const Record &record, std::int64_t id);
	[[nodiscard]] Handle create(Record record, std::int64_t id);
	void count(const Handle &entry, const Amounts &more, std::int64_t last_ms = 0);

	const std::size_t client_limit_count_;
	const std::uint64_t seed_;
	mutable std::mutex mutex_;
	boost::unordered_flat_map<std::int64_t, Handle> entries_;
	std::map<std::tuple<Address, Kind, Verdict, bool>, Share> shares_;
	std::size_t correction_count_ = 0; // of entries_
	std::set<Address> known_;
	std::vector<Handle> pending_;
	std::uint64_t lost_count_ = 0;
};

} // namespace neuwerk::history
