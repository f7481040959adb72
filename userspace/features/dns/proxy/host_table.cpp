// Keeps the words in the map `grants` equal to the addresses of all hosts.
#include "features/dns/proxy/host_table.h"

#include "base/text.h"
#include "policy/model/abi_address.h"
#include "path/grant.h"

namespace neuwerk::names {

namespace {

std::span<__u64> bank_of(const Grants::Options &options, const GrantPolicy &policy)
{
	if (options.table.empty() || !policy.rules.has_hostname_rules()) // no rule reads the grants
		return {};
	return options.table.subspan((policy.generation & 1) * std::size_t{NW_GRANT_SLOTS}, NW_GRANT_SLOTS);
}

std::unexpected<Error> full()
{
	return fail(ErrorKind::resource_exhausted,
		    "the table of grants is full: see `neuwerkctl dns grants`");
}

} // namespace

HostTable::HostTable(const GrantPolicy &policy, const Grants::Options &options)
    : policy_(policy), options_(options), writer_(bank_of(options, policy), options.hash_seed),
      hosts_(0, Hash{options.hash_seed}), names_(0, Hash{options.hash_seed})
{
}

std::size_t HostTable::Hash::operator()(const Key &key) const noexcept
{
	return (std::hash<std::string_view>()(key.name) ^ seed) + key.group;
}

std::size_t HostTable::Hash::operator()(const Address &address) const noexcept
{
	const nw_address wide = model::to_abi(address);
	return nw_ipv6_word(&wide, seed);
}

Host *HostTable::find(model::GroupNumber group, std::string_view name) const
{
	const auto found = hosts_.find(Key(group, name));
	return found == hosts_.end() ? nullptr : found->get();
}

Host *HostTable::find_or_add(model::GroupNumber group, std::string_view name)
{
	if (Host *known = find(group, name))
		return known;
	auto membership = policy_.rules.membership(group, name);
	if (!membership)
		return nullptr;
	Host *host = hosts_.insert(Host::create(group, name)).first->get();
	set_membership(*host, std::move(*membership));
	return host;
}

void HostTable::drop_if_empty(Host &host)
{
	if (!host.addresses().empty() || !host.targets().empty())
		return;
	if (dropped_in_pause_)
		dropped_in_pause_->insert(&host);
	release_membership(host);
	hosts_.erase(hosts_.find(Key(host.group, host.name())));
}

// An iterator would not survive an insertion.
void HostTable::for_each_with_pauses(const std::function<void(Host &)> &visit, const Pause &pause) const
{
	std::vector<Host *> all(hosts_.size());
	std::ranges::transform(hosts_, all.begin(), [](const Host::Pointer &host) { return host.get(); });
	boost::unordered_flat_set<const Host *> dropped;
	for (std::size_t at = 0; at < all.size(); at++) {
		if (at % hosts_per_pause == 0) {
			dropped_in_pause_ = &dropped;
			pause();
			dropped_in_pause_ = nullptr;
		}
		if (!dropped.contains(all[at]))
			visit(*all[at]);
	}
}

void HostTable::reserve(std::size_t host_count)
{
	if (!hosts_.empty())
		return;
	hosts_.reserve(host_count);
	names_.reserve(host_count);
}

void HostTable::set_membership(Host &host, Membership membership)
{
	const auto shared = memberships_.try_emplace(std::move(membership)).first;
	shared->second++;
	host.membership = &shared->first;
}

void HostTable::release_membership(const Host &host)
{
	if (const auto shared = memberships_.find(*host.membership); --shared->second == 0)
		memberships_.erase(shared);
}

GrantWriter::Name HostTable::writer_name(const Host &host) const
{
	return {host.group, nw_name_hash(host.name().data(), host.name().size(), options_.hash_seed),
		*host.membership};
}

Result<bool> HostTable::merge(Host &host, const HostAddress &entry, bool is_own)
{
	const auto found = std::ranges::find(host.addresses(), entry.address, &HostAddress::address);
	const bool is_new = found == host.addresses().end();
	HostAddress *known = is_new ? nullptr : &*found;
	if (is_new) {
		if (std::ranges::any_of(policy_.protected_for(host.name()), [&](const Network &network) {
			    return network.contains(entry.address);
		    }))
			return false;
		if (host.addresses().size() >= Grants::addresses_per_name)
			return fail(
				ErrorKind::resource_exhausted,
				text("the name has more than ", Grants::addresses_per_name, " addresses"));
		Names &names = names_[entry.address];
		if (is_filled(FillLevel::full) ||
		    !writer_.add(writer_name(host), entry.address, names.count + 1)) {
			if (names.count == 0)
				names_.erase(entry.address);
			return full();
		}
		names.count++;
		known = &host.add_address(entry);
		size_++;
		group_sizes_[host.group]++;
	}
	if (is_new || entry.answered_s > known->answered_s) {
		known->answered_s = entry.answered_s;
		if (Names &names = names_[entry.address]; !names.last || entry.answered_s >= names.answered_s)
			names = {&host, entry.answered_s, names.count};
	}
	const bool is_later = entry.ttl_end_s > known->ttl_end_s;
	known->owner_hash = entry.owner_hash != 0 ? entry.owner_hash : known->owner_hash;
	known->ttl_end_s = std::max(known->ttl_end_s, entry.ttl_end_s);
	known->until_s = std::max(known->until_s, entry.until_s);
	known->used_s = std::max(known->used_s, entry.used_s);
	report(host, *known, is_own);
	return is_new || is_later;
}

void HostTable::remove(Host &host, std::size_t index)
{
	const auto names = names_.find(host.addresses()[index].address);
	writer_.remove(writer_name(host), names->first, --names->second.count);
	if (names->second.count == 0)
		names_.erase(names);
	else if (names->second.last == &host)
		names->second.last = nullptr;
	host.remove_address(index);
	removal_count++;
	size_--;
	group_sizes_[host.group]--;
}

// The new words are added before the old ones are removed, so that no packet sees a gap.
void HostTable::update_membership(Host &host)
{
	std::vector<std::string_view> targets;
	targets.reserve(host.targets().size());
	for (const AliasTarget &target : host.targets())
		targets.push_back(target.name);
	Membership next = policy_.rules.membership(host.group, host.name(), targets).value_or(Membership());
	const GrantWriter::Name current = writer_name(host);
	if (!targets.empty())
		writer_.deny_server_name(current.hash, next.denials, host.mutable_aliases().denial_words);
	if (next == current.membership)
		return;
	for (std::size_t at = host.addresses().size(); at-- > 0;) {
		const Address &address = host.addresses()[at].address;
		if (const std::uint32_t count = names_.at(address).count;
		    writer_.add({host.group, current.hash, next}, address, count + 1))
			writer_.remove(current, address, count);
		else
			remove(host, at);
	}
	removal_count++;
	release_membership(host);
	set_membership(host, std::move(next));
}

void HostTable::clear_alias_denials(Host &host)
{
	writer_.deny_server_name(writer_name(host).hash, {}, host.mutable_aliases().denial_words);
}

void HostTable::name_if_unnamed(const Host &host, const HostAddress &entry)
{
	if (Names &names = names_.at(entry.address); !names.last)
		names = {&host, entry.answered_s, names.count};
}

// The expiry in the last update is later than the end of every TTL that was answered since.
void HostTable::report(const Host &host, HostAddress &entry, bool is_own)
{
	if ((entry.reported_s != 0 && entry.until_s <= entry.reported_s + options_.idle_s / 4) ||
	    updates.size() >= Grants::limit_count)
		return;
	entry.reported_s = entry.until_s;
	entry.is_delivered = false;
	updates.push_back(grant_of(host, entry));
	updates.back().is_own = is_own;
}

void HostTable::report(const Host &host, AliasTarget &target, bool is_own)
{
	if ((target.reported_s == 0 || target.until_s > target.reported_s + Grants::alias_grace_s / 2) &&
	    updates.size() < Grants::limit_count) {
		target.reported_s = target.until_s;
		updates.emplace_back(grant_of(host, target)).is_own = is_own;
	}
}

Grant HostTable::grant_of(const Host &host, const HostAddress &entry) const
{
	return {std::string(policy_.rules.group_name(host.group)),
		std::string(host.name()),
		entry.address,
		entry.answered_s,
		entry.ttl_end_s,
		entry.until_s,
		entry.is_in_use,
		false,
		{},
		host.membership->opens_address(entry.address),
		entry.used_s};
}

Grant HostTable::grant_of(const Host &host, const AliasTarget &target) const
{
	Grant grant = grant_of(
		host, HostAddress{.address = {}, .answered_s = target.answered_s, .until_s = target.until_s});
	grant.target = target.name;
	grant.opens = false;
	return grant;
}

std::string HostTable::name_of(const Address &address) const
{
	const auto found = names_.find(address);
	return found == names_.end() || !found->second.last ? std::string()
							    : std::string(found->second.last->name());
}

bool HostTable::is_filled(FillLevel level, std::size_t leaving_count) const
{
	const auto sixteenths = static_cast<std::size_t>(level);
	return size_ + target_count - leaving_count >= Grants::limit_count / 16 * sixteenths ||
	       writer_.word_count() >= GrantTable::word_limit_count / 16 * sixteenths;
}

} // namespace neuwerk::names
