// Lists the rules that one client meets under either policy, and the classes into which they divide traffic.
#pragma once

#include "policy/access/contents.h"

namespace neuwerk::access_review {

// Names that no rule tells apart.
struct NameClass {
	std::vector<std::string> entries;
	std::string example;
	Mask mask;
	bool is_changed; // Its DNS answer or its grants may differ, which can affect every address and port.
};

struct TrafficClasses {
	std::vector<NameClass> names;
	std::vector<ValueClass> addresses, services, source_ports;
	bool is_exact = true;
	std::size_t work = 0;
};

struct Comparison {
	const names::PolicyView &from, &to;
	const names::PolicyView *origin;              // If it is set, its rules divide the classes too.
	std::vector<const names::PolicyView *> views; // all of these
	std::vector<Content> contents = {};
	Ranges internal = {};
	// The sources and destinations that the configuration singles out, such as resolvers.
	std::vector<Ranges> special_sources = {}, special_destinations = {};
	bool has_tunnels = false;
	bool differs_everywhere = false; // A setting of the whole policy has changed.
};
[[nodiscard]] Comparison comparison_of(const names::PolicyView &from, const names::PolicyView &to,
				       const sets::Lists &feeds, const names::PolicyView *origin = nullptr);
// Whether the client meets the same rules and settings under both policies.
[[nodiscard]] bool treat_alike(const names::PolicyView &one, const names::PolicyView &other,
			       const Address &client);

class ClientRules {
public:
	ClientRules(const Comparison &comparison, const Address &client);

	[[nodiscard]] bool has_changed() const
	{
		return has_changed_;
	}
	[[nodiscard]] std::size_t size() const
	{
		return steps_.size();
	}
	[[nodiscard]] TrafficClasses classes() const;

	// A rule, or else the end of a group.
	struct Step {
		const model::SourceGroup *group;
		const model::Rule *rule;
		Mask mask = 0; // 0: both policies have it at the same place
	};

private:
	void add_names(TrafficClasses &classes) const;
	[[nodiscard]] Partition by_address() const;

	const Comparison &comparison_;
	Address client_;
	std::vector<Step> steps_;
	bool has_changed_ = false, differs_everywhere_ = false;
};

} // namespace neuwerk::access_review
