// Writes the fields of each rule into one text, and reads them back. The format never leaves the process.
#include "controller/policy/packable_policy.h"

#include "policy/edit.h"

#include <algorithm>
#include <cstring>
#include <type_traits>

namespace neuwerk::daemon {

namespace {

using PackedRules = PackablePolicy::PackedRules;

template <typename T>
concept Plain = std::is_trivially_copyable_v<T>;

constexpr std::uint8_t long_count = 255; // The count itself follows this byte.

// The structured bindings do not compile if a field of the model is missing here.
void visit_fields(auto &rule, auto &visit)
{
	auto &[id, priority, action, mode, match, is_strict, priority_is_place, expires_s, rejects,
	       has_written_names, allows, is_converted] = rule;
	auto &[destinations, dns_hostname, protocol, source_ports, destination_ports, icmp_types, icmp_codes,
	       tls, hosts, more_protocols, sets, address_set, is_internal, is_asymmetric] = match;
	const auto visit_all = [&](auto &...fields) { (visit(fields), ...); };
	visit_all(id, priority, action, mode, is_strict, priority_is_place, expires_s, rejects,
		  has_written_names, allows, is_converted);
	visit_all(destinations, dns_hostname, protocol, source_ports, destination_ports, icmp_types,
		  icmp_codes, tls, hosts, more_protocols, sets, address_set, is_internal, is_asymmetric);
}

template <typename T>
std::vector<Indirect<T>> &list_of(PackedRules &packed)
{
	if constexpr (std::is_same_v<T, model::Tls>)
		return packed.tls;
	else
		return packed.sets;
}

class RulePacker {
public:
	explicit RulePacker(PackedRules &packed) : packed_(packed) {}

	void operator()(const Plain auto &value)
	{
		packed_.bytes.append(reinterpret_cast<const char *>(&value), sizeof value);
	}
	void operator()(const std::string &text)
	{
		add_count(text.size());
		packed_.bytes += text;
	}
	void operator()(const std::optional<std::string> &text)
	{
		add_count(text ? 1 : 0);
		if (text)
			(*this)(*text);
	}
	template <typename T>
	void operator()(const std::vector<T> &items)
	{
		add_count(items.size());
		for (const T &item : items)
			(*this)(item);
	}
	template <typename T>
	void operator()(const Indirect<T> &shared)
	{
		if (shared)
			list_of<T>(packed_).push_back(shared);
		add_count(shared ? list_of<T>(packed_).size() : 0);
	}

private:
	void add_count(std::size_t count)
	{
		packed_.bytes += static_cast<char>(std::min<std::size_t>(count, long_count));
		if (count >= long_count)
			(*this)(count);
	}

	PackedRules &packed_;
};

class RuleUnpacker {
public:
	explicit RuleUnpacker(PackedRules &packed) : packed_(packed), next_(packed.bytes.data()) {}

	void operator()(Plain auto &value)
	{
		std::memcpy(static_cast<void *>(&value), take(sizeof value), sizeof value);
	}
	void operator()(std::string &text)
	{
		const std::size_t count = take_count();
		text.assign(take(count), count);
	}
	void operator()(std::optional<std::string> &text)
	{
		if (take_count() != 0)
			(*this)(text.emplace());
	}
	template <typename T>
	void operator()(std::vector<T> &items)
	{
		items.resize(take_count());
		for (T &item : items)
			(*this)(item);
	}
	template <typename T>
	void operator()(Indirect<T> &shared)
	{
		if (const std::size_t number = take_count())
			shared = list_of<T>(packed_)[number - 1];
	}

private:
	const char *take(std::size_t bytes)
	{
		return std::exchange(next_, next_ + bytes);
	}
	std::size_t take_count()
	{
		std::size_t count = static_cast<std::uint8_t>(*take(1));
		if (count == long_count)
			(*this)(count);
		return count;
	}

	PackedRules &packed_;
	const char *next_;
};

} // namespace

void PackablePolicy::pack()
{
	if (!packed_.empty())
		return;
	std::vector<PackedRules> packed;
	packed.reserve(policy_.source_groups.size());
	for (const model::SourceGroup &group : policy_.source_groups) {
		RulePacker packer(packed.emplace_back(PackedRules{.count = group.rules.size()}));
		for (const model::Rule &rule : group.rules)
			visit_fields(rule, packer);
	}
	packed_ = std::move(packed);
	for (model::SourceGroup &group : policy_.source_groups)
		group.rules = std::vector<model::Rule>();
}

void PackablePolicy::unpack() const
{
	for (std::size_t group = 0; group < packed_.size(); group++) {
		std::vector<model::Rule> &rules = policy_.source_groups[group].rules;
		rules.reserve(policy::rule_capacity_for(packed_[group].count));
		RuleUnpacker unpacker(packed_[group]);
		while (rules.size() < packed_[group].count)
			visit_fields(rules.emplace_back(), unpacker);
	}
	packed_.clear();
}

const model::Policy &PackablePolicy::get() const
{
	unpack();
	return policy_;
}

model::Policy &PackablePolicy::get()
{
	unpack();
	return policy_;
}

std::size_t PackablePolicy::rule_count() const
{
	std::size_t count = 0;
	for (const PackedRules &rules : packed_)
		count += rules.count;
	for (const model::SourceGroup &group : policy_.source_groups)
		count += group.rules.size();
	return count;
}

} // namespace neuwerk::daemon
