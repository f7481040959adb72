// Holds the grants of one policy generation, and writes their bank of the map. One thread at a time.
#pragma once

#include "names/grant_writer.h"
#include "names/grants.h"

#include <unordered_set>

namespace neuwerk::names {

class Ledger {
	struct Edge { // one address of a host
		Address address;
		bool is_in_use = false;
		std::uint32_t owner_hash = 0; // of the name at the end of the alias chain; 0: unknown
		std::int64_t answered_s = 0, ttl_end_s = 0, until_s = 0, used_s = 0;
		std::int64_t told_s = 0; // until_s of the last update; 0: there was none
	};
	struct Target { // of an alias in the host's answers
		std::string name;
		std::int64_t answered_s, until_s, told_s = 0;
	};
	struct Host : GrantWriter::Name { // a name of one group
		std::vector<Edge> edges = {};
		std::vector<Target> targets = {};
		std::vector<std::uint64_t> alias_words =
			{};                 // They deny its server name while it has targets.
		std::uint64_t last_use = 0; // a value of use_count_
	};
	using Hosts = std::unordered_map<std::string, Host>; // by name and four bytes of group
	using Slot = Hosts::value_type;

public:
	Ledger(std::shared_ptr<const Terms> terms, const Grants::Parts &parts, Refresher &refresher);

	[[nodiscard]] const Terms &terms() const
	{
		return *terms_;
	}
	[[nodiscard]] Result<> bind(const Grants::Answered &answered, std::int64_t now_s);
	[[nodiscard]] bool adopt(const Grant &grant, std::int64_t now_s); // false: the terms refuse it
	// For the next ledger, which is filled while this one goes on: all hosts, and then those that were
	// asked for since.
	struct Handover {
		std::shared_ptr<const Terms> terms;
		std::vector<Slot> hosts;
		std::uint64_t use_count, evicted_count;
	};
	[[nodiscard]] Handover begin_handover();
	[[nodiscard]] Handover end_handover();
	void take_over(const Handover &before);
	void sweep(const std::vector<Contact> &contacts, std::int64_t now_s);

	[[nodiscard]] std::vector<std::string> origins_of(std::string_view target, const Address &client,
							  std::int64_t now_s) const;
	[[nodiscard]] std::vector<Grant> list(const std::optional<Address> &address,
					      std::string_view name) const;
	[[nodiscard]] std::string name_of(const Address &address) const;
	[[nodiscard]] std::vector<std::pair<std::string, std::size_t>> counts() const;
	[[nodiscard]] std::size_t size() const
	{
		return size_;
	}
	[[nodiscard]] std::uint64_t evicted_count() const
	{
		return evicted_count_;
	}
	[[nodiscard]] std::vector<Grant> &news()
	{
		return news_;
	}

private:
	// ledger.cpp
	[[nodiscard]] static std::string_view name_in(const Slot &slot);
	[[nodiscard]] const std::string &key_of(model::GroupNumber group, std::string_view name);
	[[nodiscard]] Slot *host_for(model::GroupNumber group, std::string_view name); // null: refused
	// Returns whether the answer was new to the host.
	[[nodiscard]] Result<bool> record(Slot &slot, const Grants::Answered &answered, std::int64_t now_s);
	[[nodiscard]] Result<bool> merge(Slot &slot, const Edge &edge, bool is_own);
	void remove(Slot &slot, std::size_t edge);
	void drop_if_empty(Slot &slot);
	void tell(const Slot &slot, Edge &edge, bool is_own);
	[[nodiscard]] Grant grant_of(const Slot &slot, const Edge &edge) const;
	void carry(const Slot &old, model::GroupNumber group, bool is_news);

	// ledger_aliases.cpp
	bool add_target(Slot &slot, const Target &target,
			bool is_own); // Returns whether it was absent or expired.
	void remove_target(Slot &slot, std::size_t target);
	void index_origin(Slot &slot, const std::string &target);
	void update_membership(Slot &slot);
	[[nodiscard]] bool is_denied_target(const Slot &slot, std::string_view target) const;
	bool record_aliases(Slot &slot, const Grants::Answered &answered, std::int64_t now_s);
	[[nodiscard]] std::vector<Slot *> origins(std::string_view target, std::int64_t now_s) const;
	void inherit(Slot &slot, const std::string &target, std::int64_t now_s);
	void spread(const Grants::Answered &answered, std::int64_t now_s);
	[[nodiscard]] Grant grant_of(const Slot &slot, const Target &target) const;
	[[nodiscard]] static std::uint32_t owner_hash_of(std::string_view name);

	// ledger_sweep.cpp
	void hold(const std::vector<Contact> &contacts, std::int64_t now_s);
	void expire(Slot &slot, std::size_t edge);
	enum class Level { after_eviction = 14, before_eviction = 15, full = 16 }; // in sixteenths
	[[nodiscard]] bool is_filled(Level level) const;
	void evict_if_full();
	void evict_addresses(Slot &slot, std::span<const Address> coming);

	const std::shared_ptr<const Terms> terms_;
	const Grants::Parts parts_;
	Refresher &refresher_; // take_over() runs without the lock, so it must not use this
	std::vector<Grant> news_;
	std::optional<std::unordered_set<std::string>> asked_; // keys, during a handover
	GrantWriter writer_;
	Hosts hosts_;
	std::string key_; // of the last lookup: its memory is used again
	struct Names {
		const Slot *last = nullptr;
		std::int64_t answered_s = 0;
		std::uint32_t count = 0;
	};
	struct AddressHash {
		std::uint64_t seed;
		std::size_t operator()(const Address &address) const noexcept;
	};
	std::unordered_map<Address, Names, AddressHash> names_;
	std::unordered_map<std::string, std::vector<Slot *>> origins_; // by alias target, the oldest first
	std::unordered_map<model::GroupNumber, std::size_t> group_sizes_;
	std::size_t size_ = 0, target_count_ = 0;
	std::uint64_t use_count_ = 0, evicted_count_ = 0;
	bool is_all_in_use_ = false; // Eviction is futile until the next sweep.
};

} // namespace neuwerk::names
