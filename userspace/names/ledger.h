// The grants under one generation of the policy, and their half of the map. One thread at a time.
#pragma once

#include "names/grant_table.h"
#include "names/grants.h"

#include <unordered_set>

namespace neuwerk::names {

class Ledger {
	struct Edge {
		std::uint32_t address;
		bool is_in_use = false;
		std::int64_t answered_s, ttl_end_s, until_s;
		std::int64_t told_s = 0; // until_s of the last news; 0: there was none
	};
	struct Host {
		model::GroupNumber group;
		std::uint64_t name_hash;
		GrantSets sets;
		std::vector<Edge> edges;
	};
	using Hosts = std::unordered_map<std::string, Host>; // by name and four bytes of group
	using Slot = Hosts::value_type;

public:
	Ledger(std::shared_ptr<const Terms> terms, const Grants::Parts &parts);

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
		std::int64_t swept_s;
	};
	[[nodiscard]] Handover begin_handover();
	[[nodiscard]] Handover end_handover();
	void take_over(const Handover &before);
	void sweep(const std::vector<Contact> &contacts, std::int64_t now_s);

	[[nodiscard]] std::vector<Grant> list(const std::optional<Address> &address,
					      std::string_view name) const;
	[[nodiscard]] std::string name_of(const Address &address) const;
	[[nodiscard]] std::vector<std::pair<std::string, std::size_t>> counts() const;
	[[nodiscard]] std::size_t size() const
	{
		return size_;
	}
	[[nodiscard]] std::vector<Grant> &news()
	{
		return news_;
	}

private:
	// ledger.cpp
	[[nodiscard]] static std::string_view name_in(const Slot &slot);
	[[nodiscard]] Slot &host_for(const NameVerdict &verdict, std::string_view name);
	[[nodiscard]] Result<Edge *> merge(Slot &slot, const Edge &edge);
	[[nodiscard]] Result<> make_room(Slot &slot);
	[[nodiscard]] bool add_words(const Host &host, std::uint32_t address);
	void remove(Slot &slot, std::size_t edge);
	void drop_if_empty(Slot &slot);
	void tell(const Slot &slot, Edge &edge, bool is_own);
	[[nodiscard]] Grant grant_of(const Slot &slot, const Edge &edge) const;
	[[nodiscard]] bool is_protected(std::uint32_t address) const;
	void carry(const Slot &old, model::GroupNumber group, bool is_news);

	// ledger_sweep.cpp
	void hold(const std::vector<Contact> &contacts, std::int64_t now_s);

	const std::shared_ptr<const Terms> terms_;
	const Grants::Parts parts_;
	std::vector<Grant> news_;
	std::optional<std::unordered_set<std::string>> asked_; // keys, during a handover
	GrantTable table_;
	Hosts hosts_;
	std::string key_; // of the last lookup: its memory is used again
	struct Names {
		const Slot *last = nullptr;
		std::int64_t answered_s = 0;
	};
	std::unordered_map<std::uint32_t, Names> names_; // by address
	std::unordered_map<model::GroupNumber, std::size_t> group_sizes_;
	std::size_t size_ = 0;
	std::int64_t swept_s_ = 0;
};

} // namespace neuwerk::names
