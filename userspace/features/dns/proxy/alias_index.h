// Tracks the alias (CNAME) targets of each host, and finds the origins of a target: the hosts that point to
// it.
#pragma once

#include "features/dns/proxy/host_table.h"

namespace neuwerk::names {

class AliasIndex {
public:
	AliasIndex(const NameRules &rules, HostTable &table) : rules_(rules), table_(table) {}

	// Returns whether the answer has changed the host's targets.
	bool record(Host &host, const Grants::Answered &answered, std::int64_t now_s);
	// Returns whether the target was absent or expired.
	bool add_target(Host &host, const AliasTarget &target, bool is_own);
	void remove_target(Host &host, std::size_t index);

	// The latest origins come first. Of several hosts with the same effect, it returns one.
	[[nodiscard]] std::vector<Host *> origins(std::string_view target, std::int64_t now_s) const;

private:
	void index_origin(Host &host, const std::string &target);
	[[nodiscard]] bool is_denied_target(const Host &host, std::string_view target) const;
	void inherit(Host &host, const std::string &target, std::int64_t now_s);

	const NameRules &rules_;
	HostTable &table_;
	std::unordered_map<std::string, std::vector<Host *>> origins_; // by target, the oldest first
};

} // namespace neuwerk::names
