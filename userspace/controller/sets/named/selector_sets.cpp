// Orders the writes so that a packet finds the old alias of an address or the new one.
#include "controller/sets/named/selector_sets.h"

#include "base/address.h"
#include "base/spelling.h"
#include "base/crypto/crypto.h"
#include "policy/sets/aliases.h"

#include <algorithm>
#include <ranges>

namespace neuwerk::sets {

namespace {

constexpr std::size_t name_hash_bytes = 12;

std::vector<Network> host_networks(const auto &addresses)
{
	std::vector<Network> networks;
	std::ranges::transform(addresses, std::back_inserter(networks), host_network);
	return networks;
}

Selectors all_selectors_of(const model::Policy &policy)
{
	Selectors selectors = policy::selectors_of(policy);
	selectors.append_range(policy::stale_selectors_of(policy));
	std::ranges::sort(selectors);
	return selectors;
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

SelectorSets::Classifier::Classifier(Selectors selectors)
    : selectors(std::move(selectors)), matchers(this->selectors.begin(), this->selectors.end())
{
}

SelectorSets::Classifier::Classifier(const model::Policy &policy) : Classifier(all_selectors_of(policy)) {}

Selectors SelectorSets::Classifier::matching(std::span<const Object> objects) const
{
	Selectors found;
	for (const auto &[selector, matcher] : std::views::zip(selectors, matchers))
		if (matcher.matches(objects))
			found.push_back(selector);
	return found;
}

bool SelectorSets::Combination::matches(std::span<const Object> objects) const
{
	return std::ranges::all_of(matchers, [&](const Matcher &each) { return each.matches(objects); });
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
			changed_.try_emplace(*address, objects_[*address]);
			if (std::erase(objects_[*address], object) == 0)
				objects_[*address].push_back(std::move(object));
			if (objects_[*address].empty())
				objects_.erase(*address);
		}
	}
	if (list)
		lists_[list_name] = std::move(list);
	else
		lists_.erase(list_name);
}

std::span<const SelectorSets::Object> SelectorSets::objects_of(const Address &address) const
{
	const auto found = objects_.find(address);
	return found == objects_.end() ? std::span<const Object>() : found->second;
}

void SelectorSets::for_each_written(const auto &visit) const
{
	for (const auto &[address, objects] : objects_)
		if (!changed_.contains(address))
			visit(address, objects);
	for (const auto &[address, objects] : changed_)
		visit(address, objects);
}

Selectors SelectorSets::matching(const Selectors &selectors, const Address &address) const
{
	const std::scoped_lock lock(mutex_);
	return Classifier(selectors).matching(objects_of(address));
}

// The name depends only on the selectors, so a restart finds the set that the pinned policy refers to.
// That policy may not know yet that members are stale. They stay in its set until sync() follows the next
// one.
Result<SetId> SelectorSets::set_for(const Selectors &selectors)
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
	const Matcher stale(policy::stale_form(selectors[0]));
	for_each_written([&](const Address &address, std::span<const Object> objects) {
		if (combination.matches(objects) ||
		    (!active_ && selectors.size() == 1 && stale.matches(objects)))
			combination.members.insert(address);
	});
	return writer_.replace(combination.name, host_networks(combination.members)).transform([&](SetId id) {
		combination.id = id;
		combinations_.emplace(selectors, std::move(combination));
		return id;
	});
}

Result<std::vector<policy::Members>> SelectorSets::bind(const model::Policy &policy)
{
	const std::scoped_lock lock(mutex_);
	(void)write_ready(); // The follower reports a failure.
	const Classifier classifier(policy);
	std::map<Selectors, std::vector<Address>> addresses;
	for (model::KubernetesSource &selector : policy::selectors_of(policy))
		addresses[{std::move(selector)}] = {};
	for (const auto *states : {&objects_, &changed_})
		for (const auto &[address, objects] : *states)
			if (const Selectors found = classifier.matching(objects); !found.empty())
				addresses[found].push_back(address);
	std::vector<policy::Members> all;
	for (auto &[combination, members] : addresses) {
		const auto id = set_for(combination);
		if (!id)
			return fail(ErrorKind::invalid_argument,
				    text("the Kubernetes sources need ", addresses.size(),
					 " address sets: ", id.error().what));
		all.push_back({*id, combination, std::move(members)});
	}
	return all;
}

std::vector<policy::Members> SelectorSets::active_members() const
{
	const std::scoped_lock lock(mutex_);
	if (!active_)
		return {};
	std::map<SetId, std::vector<Address>> examples;
	for (const model::SourceAlias &each : active_->policy.aliases) {
		std::vector<Address> &of_set = examples[each.set];
		if (const auto example = active_->alias_examples.find(each.alias);
		    example != active_->alias_examples.end())
			of_set.push_back(example->second);
	}
	std::vector<policy::Members> all;
	for (const auto &[selectors, combination] : combinations_)
		if (const auto found = examples.find(combination.id); found != examples.end())
			all.push_back({combination.id, selectors, std::move(found->second)});
	return all;
}

Result<> SelectorSets::write(Combination &combination, std::span<const Address> addresses, bool adds)
{
	std::vector<Address> moved;
	std::ranges::copy_if(addresses, std::back_inserter(moved), [&](const Address &address) {
		return combination.members.contains(address) != adds &&
		       combination.matches(objects_of(address)) == adds;
	});
	const std::vector<Network> networks = host_networks(moved);
	return (adds ? writer_.add(combination.name, networks) : writer_.remove(combination.name, networks))
		.transform([&] {
			for (const Address &address : moved)
				if (!combination.members.insert(address).second)
					combination.members.erase(address);
		});
}

bool SelectorSets::prepare_swap(SharedPolicy next)
{
	const std::scoped_lock lock(mutex_);
	next_ = std::move(next);
	if (!next_)
		return true;
	const Classifier classifier(next_->written);
	bool has_all_aliases = true;
	for_each_written([&](const Address &address, std::span<const Object> objects) {
		has_all_aliases &= next_->has_alias(classifier.matching(objects), address);
	});
	return has_all_aliases;
}

// The next sync() takes stale members out of the sets in which set_for() has kept them.
void SelectorSets::activate(SharedPolicy active)
{
	const std::scoped_lock lock(mutex_);
	active_ = std::move(active);
	next_ = nullptr;
	for (const auto &[address, objects] : objects_)
		if (std::ranges::any_of(objects, &Object::is_stale))
			changed_.try_emplace(address, objects);
}

Result<bool> SelectorSets::sync()
{
	const std::scoped_lock lock(mutex_);
	return write_ready();
}

Result<bool> SelectorSets::write_ready()
{
	if (changed_.empty())
		return false;
	auto ready = std::ranges::to<std::vector>(std::views::keys(changed_));
	for (const policy::Resolved *each : {active_.get(), next_.get()})
		if (each)
			std::erase_if(ready, [&, classifier =
							 Classifier(each->written)](const Address &address) {
				return !each->has_alias(classifier.matching(objects_of(address)), address);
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

void SelectorSets::erase_unused()
{
	const std::scoped_lock lock(mutex_);
	const auto is_used = [&](const std::string &, SetId id) {
		return active_ &&
		       std::ranges::count(active_->policy.aliases, id, &model::SourceAlias::set) != 0;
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
