// Places a policy's TLS rules and the index of its hosts at the end of a bank, for the poller and the proxy.
#include "policy/hosts/marks.h"
#include "policy/compile.h"
#include "policy/model/bank_tail.h"
#include "policy/model/rule_traits.h"
#include "policy/grant_sets.h"
#include "policy/tls_image.h"

#include <algorithm>
#include <deque>

namespace neuwerk::policy {

std::string hosts_index_of(const model::Policy &policy, std::span<const std::string> private_domains)
{
	std::vector<hosts::Entry> entries;
	std::deque<std::string> marks;
	const auto mark = [&](std::string text, std::uint32_t value) {
		if (text.size() <= UINT8_MAX)
			entries.push_back({marks.emplace_back(std::move(text)), value});
	};
	const bool allows_all_private = std::ranges::count(private_domains, "") != 0;
	for (std::uint32_t group = 0; group < policy.source_groups.size(); group++) {
		std::uint32_t value = group << 16;
		for (const std::uint32_t index : strict_rules_of(policy.source_groups[group])) {
			const model::Rule &rule = policy.source_groups[group].rules[index];
			value++;
			for (const std::string &entry : rule.match.hosts)
				entries.push_back({entry, value});
			if (rule.strict_dns_binding && admits_nameless_hello(rule))
				entries.push_back({hosts::nameless_mark, value});
			if (rule.match.hosts.empty() || allows_all_private || !opens_only_public(rule))
				continue;
			mark(hosts::public_only_mark(value), value);
			for (const std::string &name : exact_names_of(rule.match))
				mark(hosts::private_name_mark(name), value);
		}
	}
	for (const std::string &domain : private_domains.first(marks.empty() ? 0 : private_domains.size()))
		mark(hosts::private_name_mark('.' + domain), hosts::any_rule);
	return hosts::build_index(entries);
}

HostsImage hosts_image_of(const model::Policy &policy, const Resolvers &resolvers)
{
	const std::string index = hosts_index_of(policy, resolvers.private_domains);
	std::string image = tls_image_of(policy);
	if (index.empty() && image.empty() && !uses_any_resolver(policy))
		return nullptr;
	nw_hosts_trailer trailer{static_cast<std::uint32_t>(index.size()), 0};
	if (has_rule(policy, denies_hosts) || has_rule(policy, model::has_guards))
		trailer.flags |= NW_TRAILER_HAS_DENIALS;
	if (uses_any_resolver(policy))
		trailer.flags |= NW_TRAILER_HAS_ANY_RESOLVER;
	if (!image.empty()) {
		trailer.flags |= NW_TRAILER_HAS_TLS;
		const auto size = static_cast<std::uint32_t>(image.size());
		image.append(reinterpret_cast<const char *>(&size), sizeof size);
	}
	image.append(index);
	image.append(reinterpret_cast<const char *>(&trailer), sizeof trailer).shrink_to_fit();
	return std::make_shared<const std::string>(std::move(image));
}

bool has_tls_rules(const HostsImage &image)
{
	return image && !model::read_bank_tail(*image).tls_rules.empty();
}

std::uint32_t node_count_of(const HostsImage &image)
{
	return image ? static_cast<std::uint32_t>(image->size() / sizeof(nw_policy_node) + 1) : 0;
}

std::size_t CompiledPolicy::node_count() const
{
	return nodes().size() + gateway_node_count(*this) + node_count_of(tables_->hosts);
}

void CompiledPolicy::write_nodes(std::span<nw_policy_node> bank) const
{
	bank.back() = {}; // the trailer of an earlier policy
	std::ranges::copy(nodes(), bank.begin());
	write_gateway_nodes(*this, bank.subspan(nodes().size()));
	if (tables_->hosts)
		std::ranges::copy_backward(*tables_->hosts,
					   reinterpret_cast<char *>(bank.data() + bank.size()));
}

} // namespace neuwerk::policy
