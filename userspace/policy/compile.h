// What a compiled policy consists of.
#pragma once

#include "policy/model/gateway_traits.h"
#include "policy/edit.h"
#include "policy/gateway/gateway.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::policy {

// Many short texts in one piece of memory: they outlive the tables, and single ones would hold on to the
// pages between them.
class Names {
public:
	void add(std::string_view name)
	{
		text_ += name;
		ends_.push_back(
			static_cast<std::uint32_t>(text_.size())); // a document has at most 64 MiB of text
	}
	[[nodiscard]] std::size_t size() const
	{
		return ends_.size();
	}
	[[nodiscard]] std::string_view operator[](std::size_t index) const
	{
		const std::uint32_t begin = index == 0 ? 0 : ends_[index - 1];
		return std::string_view(text_).substr(begin, ends_[index] - begin);
	}
	void shrink()
	{
		text_.shrink_to_fit();
		ends_.shrink_to_fit();
	}

private:
	std::string text_;
	std::vector<std::uint32_t> ends_;
};

// The TLS rules and the index of hosts, with their nw_hosts_trailer; null if the policy has neither.
using HostsImage = std::shared_ptr<const std::string>;
[[nodiscard]] HostsImage hosts_image_of(const model::Policy &policy, const Resolvers &resolvers);
[[nodiscard]] bool has_tls_rules(const HostsImage &image);
[[nodiscard]] std::uint32_t node_count_of(const HostsImage &image);

// What no edit of a single rule changes in nw_gateway_policy.
struct Gateway {
	Classifier inbound; // It has no nodes if the policy has no inbound rules.
	std::vector<Network> internal;
	std::vector<Network> external, routed; // `to` of the port forwards, and of the other inbound rules
	std::vector<std::string> nat_groups;
	std::vector<nw_nat_range> nat_ranges;
	bool has_tunnels = false, has_internal_rules = false;
	std::vector<model::Decider> asymmetric = {}; // the rules that allow with match.asymmetric, ascending
	std::vector<std::string> private_domains = {}; // of the resolvers
};
[[nodiscard]] Result<std::shared_ptr<const Gateway>>
gateway_of(const model::Policy &policy, const Surroundings &surroundings, Budget budget);
// Counts the nodes of the inbound diagram and of a reject bitmap for that many decisions.
[[nodiscard]] std::uint32_t node_count_of(const Gateway &gateway, std::size_t reject_bits);
[[nodiscard]] std::uint32_t gateway_node_count(const CompiledPolicy &policy);
void write_gateway_nodes(const CompiledPolicy &policy, std::span<nw_policy_node> nodes);

struct CompiledPolicy::Tables {
	struct Group {
		std::string name;
		Names rules;
		std::vector<bool> rejects = {}; // by rule, up to the last one that does
		bool default_rejects = false;
	};

	struct Inbound {
		std::string id;
		nw_forward forward;
	};

	struct Edited {
		RulePlaces places;
		std::string id;
		bool rejects;
	};

	Classifier classifier;
	std::shared_ptr<const std::vector<Group>> groups; // document order
	std::vector<Edited> edits = {};                   // since then
	HostsImage hosts = {};
	std::shared_ptr<const Resolved> resolved = {};
	std::function<Result<CompiledPolicy>()> compile_sample = {}; // set if `resolved` is dynamic
	std::shared_ptr<const std::vector<Inbound>> inbound = std::make_shared<const std::vector<Inbound>>();
	std::shared_ptr<const Gateway> gateway = std::make_shared<const Gateway>();
	bool has_rejects = false, default_rejects = false;

	[[nodiscard]] Tables names_alone() const;
};

// Fails for what no table can say.
[[nodiscard]] Result<> check_compilable(const model::Policy &policy);

// Flattens groups and rules into evaluation order. Stops early when the work is spent. The entries are
// numbered by `families`, and do not hold them.
[[nodiscard]] Entries flatten(const model::Policy &policy, const Surroundings &surroundings,
			      const Families &families, Work &work);

// Empty without a source of IPv6: then no such packet passes, whatever the rules name.
[[nodiscard]] Families families_of(const model::Policy &policy, const Surroundings &surroundings);

// With the names of groups and rules.
[[nodiscard]] CompiledPolicy::Tables named(Classifier classifier, const model::Policy &policy,
					   HostsImage hosts = {});

} // namespace neuwerk::policy
