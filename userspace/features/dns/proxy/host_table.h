// Holds the hosts of one policy generation, and writes their addresses to its bank of the map `grants`.
#pragma once

#include "features/dns/proxy/grant_writer.h"
#include "features/dns/proxy/grants.h"
#include "features/dns/proxy/host.h"

#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

namespace neuwerk::names {

enum class FillLevel { after_eviction = 14, before_eviction = 15, full = 16 }; // in sixteenths

// A long job calls it to let queries in. They may add, change and drop hosts. Empty: the job does not pause.
using Pause = std::function<void()>;

class HostTable {
public:
	static constexpr std::size_t hosts_per_pause = 256;

	struct Key {
		Key(model::GroupNumber number, std::string_view text) : group(number), name(text) {}
		Key(const Host::Pointer &host) : Key(host->group, host->name()) {}
		model::GroupNumber group;
		std::string_view name;
	};
	struct Hash {
		using is_transparent = void;
		std::uint64_t seed;
		std::size_t operator()(const Key &key) const noexcept;
		std::size_t operator()(const Address &address) const noexcept;
	};

	HostTable(const GrantPolicy &policy, const Grants::Options &options);

	[[nodiscard]] Host *find(model::GroupNumber group, std::string_view name) const;
	// Returns null if the policy keeps no addresses of this name for the group.
	[[nodiscard]] Host *find_or_add(model::GroupNumber group, std::string_view name);
	void drop_if_empty(Host &host);
	void reserve(std::size_t host_count);
	// `visit` may drop the host that it receives. Hosts that are added during a pause are not visited.
	// Only one call at a time may have a `pause`.
	void for_each(const auto &visit, const Pause &pause = {}) const
	{
		if (pause)
			return for_each_with_pauses(visit, pause);
		for (auto next = hosts_.begin(); next != hosts_.end();)
			visit(**next++);
	}

	// Returns whether the address is new or has a later TTL. A protected address is ignored.
	[[nodiscard]] Result<bool> merge(Host &host, const HostAddress &entry, bool is_own);
	void remove(Host &host, std::size_t index);
	// Rewrites the host's words after its alias targets have changed.
	void update_membership(Host &host);
	void clear_alias_denials(Host &host);
	// Makes this host the name of the address if its latest name has expired.
	void name_if_unnamed(const Host &host, const HostAddress &entry);

	// Queues an update if the grant is new, or lasts much longer than its last update said.
	void report(const Host &host, HostAddress &entry, bool is_own);
	void report(const Host &host, AliasTarget &target, bool is_own);
	[[nodiscard]] Grant grant_of(const Host &host, const HostAddress &entry) const;
	[[nodiscard]] Grant grant_of(const Host &host, const AliasTarget &target) const;

	[[nodiscard]] std::string name_of(const Address &address) const;
	[[nodiscard]] std::size_t host_count_of(const Address &granted) const
	{
		return names_.at(granted).count;
	}
	// `leaving_count` of the alias targets are about to be removed.
	[[nodiscard]] bool is_filled(FillLevel level, std::size_t leaving_count = 0) const;
	[[nodiscard]] std::size_t size() const // in grants, without aliases
	{
		return size_;
	}
	[[nodiscard]] const std::unordered_map<model::GroupNumber, std::size_t> &group_sizes() const
	{
		return group_sizes_;
	}

	std::vector<Grant> updates;
	std::size_t target_count = 0;    // Alias targets count towards Grants::limit_count.
	std::uint64_t use_count = 0;     // orders the hosts for eviction
	std::uint64_t removal_count = 0; // of addresses, alias targets and memberships

private:
	struct KeyEqual {
		using is_transparent = void;
		bool operator()(const Key &a, const Key &b) const
		{
			return a.group == b.group && a.name == b.name;
		}
	};
	struct Names { // of one address
		const Host *last = nullptr;
		Second answered_s = 0;
		std::uint32_t count = 0;
	};
	void for_each_with_pauses(const std::function<void(Host &)> &visit, const Pause &pause) const;
	[[nodiscard]] GrantWriter::Name writer_name(const Host &host) const;
	void set_membership(Host &host, Membership membership);
	void release_membership(const Host &host);

	const GrantPolicy &policy_;
	const Grants::Options &options_;
	GrantWriter writer_;
	std::map<Membership, std::size_t> memberships_; // with the number of hosts that share each
	boost::unordered_flat_set<Host::Pointer, Hash, KeyEqual> hosts_;
	boost::unordered_flat_map<Address, Names, Hash> names_;
	std::unordered_map<model::GroupNumber, std::size_t> group_sizes_;
	std::size_t size_ = 0;
	mutable boost::unordered_flat_set<const Host *> *dropped_in_pause_ = nullptr; // null outside a pause
};

} // namespace neuwerk::names
