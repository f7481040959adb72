// Orders the writes so that a packet finds the old alias of an address or the new one.
#include "controller/sets/named/selector_sets.h"

#include "base/address.h"
#include "base/spelling.h"
#include "base/crypto/crypto.h"
#include "policy/sets/aliases.h"

#include <algorithm>

namespace neuwerk::sets {

namespace {

constexpr std::size_t name_hash_bytes = 12;

std::vector<Network> host_networks(const auto &addresses)
{
	std::vector<Network> networks;
	std::ranges::transform(addresses, std::back_inserter(networks), host_network);
	return networks;
}

} // namespace

Scope scope_of(const model::KubernetesSource &selector)
{
	return {lower(selector.integration), selector.pod_namespace};
}

std::string stale_list_name(std::string_view list_name)
{
	return text(policy::stale_prefix, current_list_name(list_name));
}

std::string_view current_list_name(std::string_view list_name)
{
	return list_name.substr(list_name.starts_with(policy::stale_prefix) ? policy::stale_prefix.size()
									    : 0);
}

Lists made_stale(const Lists &scopes)
{
	Lists changes;
	for (const auto &[name, list] : scopes)
		if (current_list_name(name) == name) {
			changes[name] = nullptr;
			changes[stale_list_name(name)] = list;
		}
	return changes;
}

SelectorSets::Matcher::Matcher(const model::KubernetesSource &selector)
    : scope(scope_of(selector).list_name())
{
	for (const auto &[key, value] : selector.match_labels)
		labels.push_back(text(',', key, '=', value, ','));
}

bool SelectorSets::has_lost_address(const Object &object, std::span<const Object> sharing)
{
	return object.is_terminating && std::ranges::any_of(sharing, [&](const Object &other) {
		       return !other.is_terminating && (!other.is_stale() || other.scope == object.scope);
	       });
}

bool SelectorSets::Matcher::matches(std::span<const Object> objects) const
{
	return std::ranges::any_of(objects, [&](const Object &object) {
		return object.scope == scope && !has_lost_address(object, objects) &&
		       std::ranges::all_of(labels, [&](const std::string &label) {
			       return object.labels.contains(label);
		       });
	});
}

void SelectorSets::put(const Lists &changes, Instant now)
{
	const std::scoped_lock lock(mutex_);
	std::map<Address, std::string> owners;
	for (const auto &[name, list] : changes)
		put(name, list, owners);
	for (auto &[address, owner] : owners)
		if (!owner.empty() && owner != current_workload(address))
			former_by_age_.push_back(former_.insert({address, {std::move(owner), now}}));
	for (; former_by_age_.size() > former_workload_limit_count; former_by_age_.pop_front())
		former_.erase(former_by_age_.front());
}

Selectors SelectorSets::selectors_in_use(const model::Policy &policy) const
{
	Selectors selectors = policy::selectors_of(policy);
	for (model::KubernetesSource &stale : policy::stale_selectors_of(policy))
		if (lists_.contains(scope_of(stale).list_name()))
			selectors.push_back(std::move(stale));
	std::ranges::sort(selectors);
	return selectors;
}

void SelectorSets::put(const std::string &list_name, SharedList list, std::map<Address, std::string> &owners)
{
	static const SharedList empty = std::make_shared<const List>();
	const SharedList before = lists_.contains(list_name) ? lists_.at(list_name) : empty,
			 now = list ? list : empty;
	for (std::size_t bucket = 0; bucket < bucket_count; bucket++) {
		if (before->parts.at(bucket) == now->parts.at(bucket))
			continue;
		const auto old_lines = before->parts.at(bucket).lines(),
			   new_lines = now->parts.at(bucket).lines();
		std::vector<std::string_view> different;
		std::ranges::set_symmetric_difference(old_lines, new_lines, std::back_inserter(different));
		for (const std::string_view text : different) {
			const ScopeLine line = ScopeLine::parse(text);
			const auto address = parse_address(line.address);
			if (!address)
				continue;
			owners.try_emplace(*address, current_workload(*address));
			Object object{list_name, std::string(line.name), std::string(line.labels),
				      line.is_terminating};
			if (std::erase(objects_[*address], object) == 0)
				objects_[*address].push_back(std::move(object));
			if (objects_[*address].empty())
				objects_.erase(*address);
			changed_.insert(*address);
		}
	}
	if (list)
		lists_[list_name] = std::move(list);
	else
		lists_.erase(list_name);
}

Selectors SelectorSets::matching(const Selectors &selectors, std::span<const Matcher> matchers,
				 const Address &address) const
{
	Selectors found;
	if (const auto objects = objects_.find(address); objects != objects_.end())
		for (std::size_t i = 0; i < selectors.size(); i++)
			if (matchers[i].matches(objects->second))
				found.push_back(selectors[i]);
	return found;
}

Selectors SelectorSets::matching(const Selectors &selectors, const Address &address) const
{
	const std::scoped_lock lock(mutex_);
	return matching(selectors, std::vector<Matcher>(selectors.begin(), selectors.end()), address);
}

bool SelectorSets::contains(const Combination &combination, const Address &address) const
{
	const auto objects = objects_.find(address);
	return objects != objects_.end() &&
	       std::ranges::all_of(combination.matchers,
				   [&](const Matcher &each) { return each.matches(objects->second); });
}

// The name depends only on the selectors, so a restart finds the set that the pinned policy refers to.
// That policy may not know yet that members are stale. They stay in its set until sync() follows the next
// one.
Result<SetId> SelectorSets::set_for(const Selectors &selectors, const Selectors &in_use)
{
	if (const auto known = combinations_.find(selectors); known != combinations_.end()) {
		writer_.mark_used(known->second.name);
		return known->second.id;
	}
	Combination combination{.matchers = std::vector<Matcher>(selectors.begin(), selectors.end())};
	std::string description;
	for (std::size_t i = 0; i < selectors.size(); i++) {
		description += text('\n', selectors[i].integration, '\t', selectors[i].pod_namespace);
		for (const std::string &label : combination.matchers[i].labels)
			description += label;
	}
	combination.name = crypto::to_hex(crypto::sha256(description).substr(0, name_hash_bytes));
	std::optional<Matcher> stale;
	if (selectors.size() == 1 && std::ranges::binary_search(in_use, policy::stale_form(selectors[0])))
		stale.emplace(policy::stale_form(selectors[0]));
	for (const auto &[address, objects] : objects_)
		if (contains(combination, address) || (stale && stale->matches(objects)))
			combination.members.insert(address);
	return writer_.replace(combination.name, host_networks(combination.members)).transform([&](SetId id) {
		combination.id = id;
		combinations_.emplace(selectors, std::move(combination));
		return id;
	});
}

Result<std::vector<policy::Members>> SelectorSets::bind(const model::Policy &policy)
{
	const std::scoped_lock lock(mutex_);
	const Selectors selectors = selectors_in_use(policy);
	std::map<Selectors, std::vector<Address>> addresses;
	for (const model::KubernetesSource &selector : selectors)
		addresses[{selector}] = {};
	const std::vector<Matcher> matchers(selectors.begin(), selectors.end());
	for (const auto &[address, objects] : objects_)
		if (const Selectors found = matching(selectors, matchers, address); !found.empty())
			addresses[found].push_back(address);
	std::vector<policy::Members> all;
	for (auto &[combination, members] : addresses) {
		const auto id = set_for(combination, selectors);
		if (!id)
			return fail(ErrorKind::invalid_argument,
				    text("the Kubernetes sources need ", addresses.size(),
					 " address sets: ", id.error().what));
		all.push_back({*id, combination, std::move(members)});
	}
	return all;
}

Result<> SelectorSets::write(Combination &combination, std::span<const Address> addresses, bool adds)
{
	std::vector<Address> moved;
	std::ranges::copy_if(addresses, std::back_inserter(moved), [&](const Address &address) {
		return combination.members.contains(address) != adds &&
		       contains(combination, address) == adds;
	});
	const std::vector<Network> networks = host_networks(moved);
	return (adds ? writer_.add(combination.name, networks) : writer_.remove(combination.name, networks))
		.transform([&] {
			for (const Address &address : moved)
				if (!combination.members.insert(address).second)
					combination.members.erase(address);
		});
}

Result<bool> SelectorSets::sync(const policy::Resolved *active)
{
	const std::scoped_lock lock(mutex_);
	if (changed_.empty())
		return false;
	const Selectors selectors = active ? selectors_in_use(active->written) : Selectors();
	const std::vector<Matcher> matchers(selectors.begin(), selectors.end());
	std::vector<Address> ready;
	std::ranges::copy_if(changed_, std::back_inserter(ready), [&](const Address &address) {
		return !active || active->has_alias(matching(selectors, matchers, address), address);
	});
	// The combination with the most selectors decides, so an address enters it first and leaves it last.
	std::vector<Combination *> by_size;
	for (auto &[key, combination] : combinations_)
		by_size.push_back(&combination);
	std::ranges::sort(by_size, {}, [](const Combination *each) { return each->matchers.size(); });
	for (const bool adds : {true, false}) {
		std::ranges::reverse(by_size);
		for (Combination *combination : by_size)
			NW_TRY(write(*combination, ready, adds));
	}
	for (const Address &address : ready)
		changed_.erase(address);
	return !changed_.empty();
}

void SelectorSets::recheck_all()
{
	const std::scoped_lock lock(mutex_);
	for (const auto &[address, objects] : objects_)
		changed_.insert(changed_.end(), address);
}

void SelectorSets::erase_unused(const policy::Resolved *active)
{
	const std::scoped_lock lock(mutex_);
	const auto is_used = [&](const std::string &, SetId id) {
		return active &&
		       std::ranges::count(active->policy.aliases, id, &model::SourceAlias::set) != 0;
	};
	for (const std::string &name : writer_.erase_unused(is_used))
		std::erase_if(combinations_, [&](const auto &each) { return each.second.name == name; });
}

std::string SelectorSets::workload_of(const Address &address, Instant time) const
{
	const std::scoped_lock lock(mutex_);
	for (auto [each, end] = former_.equal_range(address); each != end; ++each)
		if (time < each->second.until)
			return each->second.name;
	return current_workload(address);
}

std::string SelectorSets::current_workload(const Address &address) const
{
	const auto found = objects_.find(address);
	if (found == objects_.end())
		return {};
	const auto newest =
		std::find_if(found->second.rbegin(), found->second.rend(), [&](const Object &each) {
			return !each.is_stale() && !has_lost_address(each, found->second);
		});
	if (newest == found->second.rend())
		return {};
	const std::string pod_namespace = Scope::of_list(newest->scope).pod_namespace;
	return text(pod_namespace.empty() ? "node" : pod_namespace, '/', newest->name);
}

std::size_t SelectorSets::member_count(const model::KubernetesSource &selector) const
{
	const Matcher matcher(selector);
	const std::scoped_lock lock(mutex_);
	return std::ranges::count_if(objects_,
				     [&](const auto &each) { return matcher.matches(each.second); });
}

} // namespace neuwerk::sets
