// Stores the addresses and alias targets that one source group has received for one name.
#pragma once

#include "policy/dns/rules.h"

#include <algorithm>

namespace neuwerk::names {

// A second of the Clock, which starts at boot. It saturates after 68 years.
class Second {
public:
	constexpr Second(std::int64_t value = 0)
	    : value_(static_cast<std::int32_t>(std::clamp<std::int64_t>(value, INT32_MIN, INT32_MAX)))
	{
	}
	constexpr operator std::int64_t() const
	{
		return value_;
	}

private:
	std::int32_t value_;
};

struct HostAddress {
	Address address;
	bool is_in_use : 1 = false;
	bool is_delivered : 1 = false;     // to the zone, by this node, since the last update
	std::uint32_t owner_hash : 30 = 0; // of the name at the end of the alias chain; 0: unknown
	Second answered_s = 0, ttl_end_s = 0, until_s = 0;
	Second used_s = INT64_MIN; // by a connection; an answer is no use
	Second reported_s = 0;     // until_s of the last update; 0: there was none
};
[[nodiscard]] std::uint32_t owner_hash_of(std::string_view name);

struct AliasTarget {
	std::string name;
	Second answered_s, until_s, reported_s = 0;
};

// A node may hold several hundred thousand hosts. One allocation therefore contains a host, its first address
// and its name.
class Host {
public:
	struct Deleter {
		void operator()(Host *host) const;
	};
	using Pointer = std::unique_ptr<Host, Deleter>;
	struct Aliases {
		std::vector<AliasTarget> targets;
		std::vector<std::uint64_t>
			denial_words; // They deny the host's server name while it has targets.
	};

	[[nodiscard]] static Pointer create(model::GroupNumber group, std::string_view name);
	[[nodiscard]] Pointer clone() const; // without the membership

	[[nodiscard]] std::string_view name() const
	{
		return {reinterpret_cast<const char *>(this + 1), name_bytes_};
	}
	// Adding or removing an address invalidates the span.
	[[nodiscard]] std::span<HostAddress> addresses()
	{
		return has_inline_address_ || !overflow_
			       ? std::span(&inline_address_, has_inline_address_ ? 1 : 0)
			       : std::span(overflow_->addresses);
	}
	[[nodiscard]] std::span<const HostAddress> addresses() const
	{
		return const_cast<Host *>(this)->addresses();
	}
	HostAddress &add_address(const HostAddress &entry);
	void remove_address(std::size_t index);

	[[nodiscard]] std::span<const AliasTarget> targets() const
	{
		return overflow_ ? overflow_->aliases.targets : std::span<const AliasTarget>();
	}
	[[nodiscard]] Aliases &mutable_aliases()
	{
		return overflow().aliases;
	}

	const Membership *membership = nullptr; // owned by the HostTable; equal ones have the same address
	std::uint64_t last_use = 0;             // a value of HostTable::use_count
	model::GroupNumber group = NW_NO_GROUP;

private:
	struct Overflow {
		std::vector<HostAddress> addresses; // empty while the inline address is used
		Aliases aliases;
	};
	Host() = default;
	[[nodiscard]] Overflow &overflow();

	std::uint32_t name_bytes_ : 31 = 0;
	bool has_inline_address_ : 1 = false;
	HostAddress inline_address_;
	std::unique_ptr<Overflow> overflow_;
};

} // namespace neuwerk::names
