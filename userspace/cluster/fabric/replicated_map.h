// Holds one replica of a last-writer-wins map. The higher stamp wins, then the higher origin.
//
// 1. A deleted or expired entry remains as a tombstone until the map's maximum lifetime has passed.
// 2. A full map raises its horizon. Entries written up to the horizon are dropped and never accepted again.
//
// A tombstone therefore never disappears before the entry that it deleted.
#pragma once

#include "cluster/fabric/context.h"

#include <array>
#include <set>
#include <unordered_map>

namespace neuwerk::fabric {

class ReplicatedMap {
public:
	static constexpr std::size_t bucket_count = 256;
	struct Entry {
		std::string value;
		Stamp stamp;
		NodeId origin;
		std::int64_t expires_ms;     // 0: it has no value
		std::uint64_t version;       // a hash of key, stamp and origin
		std::int64_t expired_ms = 0; // its former expiry time, once it has expired
	};
	using Bucket = std::unordered_map<std::string, Entry>;
	using Slot = Bucket::value_type;

	explicit ReplicatedMap(MapSettings settings) : settings_(std::move(settings)) {}
	ReplicatedMap(const ReplicatedMap &) = delete; // it points into itself

	[[nodiscard]] bool is_update(const wire::Entry &entry, std::int64_t wall_ms) const;
	void store(const wire::Entry &entry); // requires is_update()
	void expire(std::int64_t wall_ms);
	void raise_horizon(Stamp horizon);
	// Undoes the writes of a node whose clock was ahead.
	void take_back(NodeId origin, Stamp after);

	[[nodiscard]] const Slot *find(const std::string &key) const;
	[[nodiscard]] static wire::Entry to_wire(const Slot &slot);

	[[nodiscard]] const MapSettings &settings() const
	{
		return settings_;
	}
	[[nodiscard]] Stamp horizon() const
	{
		return horizon_;
	}
	[[nodiscard]] const Bucket &bucket(std::size_t index) const
	{
		return buckets_.at(index);
	}
	// XOR of the versions in a bucket, and in all.
	[[nodiscard]] std::uint64_t digest(std::size_t index) const
	{
		return digests_.at(index);
	}
	[[nodiscard]] std::uint64_t sum() const
	{
		return sum_;
	}

private:
	void erase(Slot &slot);
	void take_back_expiries(std::int64_t wall_ms);
	void erase_until(Stamp stamp);
	[[nodiscard]] Stamp end_of_life(std::int64_t wall_ms) const;

	MapSettings settings_;
	std::array<Bucket, bucket_count> buckets_;
	std::array<std::uint64_t, bucket_count> digests_{};
	std::uint64_t sum_ = 0;
	std::set<std::pair<Stamp, Slot *>> by_stamp_;
	std::set<std::pair<std::int64_t, Slot *>> by_expiry_; // those with a value
	std::size_t bytes_ = 0;                               // of keys and values
	Stamp horizon_ = 0;
	std::int64_t last_expired_ms_ = 0;
};

} // namespace neuwerk::fabric
