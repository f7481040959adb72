// Defines the list of a Kubernetes scope: the pods of one namespace, or the nodes of one cluster.
#pragma once

#include "base/text.h"
#include "policy/sets/lists/lists.h"

namespace neuwerk::sets {

inline constexpr std::size_t scope_limit_count = 256;

struct Scope {
	std::string integration;   // in lower case
	std::string pod_namespace; // empty: the nodes

	[[nodiscard]] static Scope of_list(std::string_view name)
	{
		const std::size_t slash = name.find('/');
		return {std::string(name.substr(slash + 1)), std::string(name.substr(0, slash))};
	}
	[[nodiscard]] std::string list_name() const
	{
		return text(pod_namespace, '/', integration);
	}
	auto operator<=>(const Scope &) const = default;
};

// An object has one line for each of its addresses.
struct ScopeLine {
	std::string_view address, name;
	std::string_view labels; // ",key=value,key=value,"
	bool is_terminating = false;

	[[nodiscard]] static ScopeLine parse(std::string_view line)
	{
		return {take_field(line), take_field(line), take_field(line), take_field(line) == "t"};
	}
	[[nodiscard]] std::string line() const
	{
		return text(address, '\t', name, '\t', labels, is_terminating ? "\tt" : "");
	}
};

} // namespace neuwerk::sets
