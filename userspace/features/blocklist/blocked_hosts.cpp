// Keeps the hosts in a text file, because a host may have left its blocked address before a restart.
//
// After the header, a line has the blocked address, the interface, the MAC address and the other addresses.
#include "features/blocklist/blocked_hosts.h"

#include "base/address.h"
#include "base/crypto/crypto.h"
#include "base/log.h"
#include "base/networks.h"
#include "base/text.h"

#include <algorithm>
#include <sstream>

namespace neuwerk::daemon {

namespace {

constexpr std::string_view file_header = "neuwerk blocked hosts 1\n";

std::optional<Address> single_address_of(const Restriction &block)
{
	const auto network = parse_network(block.subject);
	return network && *network == host_network(network->address) ? std::optional(network->address)
								     : std::nullopt;
}

std::string line_of(const Address &blocked, const LinkHost &host)
{
	std::string line = text(format_address(blocked), ' ', host.interface, ' ',
				crypto::to_hex(std::string(host.mac.begin(), host.mac.end())));
	for (const Address &other : host.others)
		line += ' ' + format_address(other);
	return line + '\n';
}

std::optional<std::pair<Address, LinkHost>> parse_line(const std::string &line)
{
	std::istringstream words(line);
	std::string word;
	std::uint64_t mac = 0;
	LinkHost host{.is_confirmed = true};
	words >> word >> host.interface >> std::hex >> mac;
	const auto blocked = parse_address(word);
	if (!words || !blocked)
		return std::nullopt;
	for (auto byte = host.mac.rbegin(); byte != host.mac.rend(); ++byte, mac >>= 8)
		*byte = static_cast<std::uint8_t>(mac);
	while (words >> word && host.others.size() < host_address_limit_count)
		if (const auto other = parse_address(word))
			host.others.insert(*other);
	return std::pair(*blocked, std::move(host));
}

} // namespace

BlockedHosts::BlockedHosts(Files &files, std::string path, const Clock &clock, LinkAccess links,
			   std::function<std::vector<Exemption>()> exemptions)
    : files_(files), path_(std::move(path)), clock_(clock), links_(std::move(links)),
      exemptions_(std::move(exemptions)), saved_(files.read(path_).value_or(""))
{
	std::istringstream lines(saved_.starts_with(file_header) ? saved_.substr(file_header.size()) : "");
	for (std::string line; std::getline(lines, line) && hosts_.size() < host_limit_count;)
		if (auto parsed = parse_line(line))
			hosts_[parsed->first] = {std::move(parsed->second)};
}

std::optional<LinkHost> BlockedHosts::look_at(const Address &address, std::optional<LinkHost> host,
					      std::span<const netlink::Neighbour> table) const
{
	std::optional<std::vector<Exemption>> exempt;
	const auto is_exempt = [&](const Address &each) {
		if (!exempt)
			exempt = exemptions_();
		return std::ranges::any_of(*exempt,
					   [&](const auto &one) { return one.network.contains(each); });
	};
	if (!host || !host->is_confirmed)
		host = host_at(address, table, links_);
	if (host)
		update_host(*host, address, table, links_, is_exempt);
	return host;
}

std::optional<LinkHost> BlockedHosts::known_host(const Address &address) const
{
	const std::scoped_lock lock(mutex_);
	const auto found = hosts_.find(address);
	return found != hosts_.end() && blocked_.contains(address) ? std::optional(found->second.host)
								   : std::nullopt;
}

Result<> BlockedHosts::keep(const Address &address, const LinkHost &host, Instant until)
{
	const std::scoped_lock lock(mutex_);
	if (!hosts_.contains(address) && hosts_.size() >= host_limit_count)
		return fail(ErrorKind::resource_exhausted,
			    text("further blocks cover no other addresses of their hosts, because ",
				 host_limit_count, " hosts on this node's links are blocked"));
	Followed &followed = hosts_[address];
	followed = {host, std::max(until, followed.kept_until)};
	return {};
}

Result<std::optional<LinkHost>> BlockedHosts::examine(const Address &address)
{
	const auto table = links_.neighbours().value_or(std::vector<netlink::Neighbour>());
	auto host = look_at(address, known_host(address), table);
	if (host)
		return keep(address, *host, clock_.now() + request_timeout).transform([&] { return host; });
	const std::scoped_lock lock(mutex_);
	hosts_.erase(address);
	return host;
}

std::vector<Restriction> BlockedHosts::widened(std::vector<Restriction> blocks)
{
	std::set<Address> blocked;
	std::map<Address, std::int64_t> others_until_ms;
	const std::scoped_lock lock(mutex_);
	for (const Restriction &block : blocks)
		if (const auto address = single_address_of(block)) {
			blocked.insert(*address);
			if (const auto found = hosts_.find(*address); found != hosts_.end())
				for (const Address &other : found->second.host.others)
					others_until_ms[other] =
						std::max(others_until_ms[other], block.until_ms);
		}
	std::erase_if(hosts_, [&](const auto &each) {
		return !blocked.contains(each.first) &&
		       (blocked_.contains(each.first) || clock_.now() >= each.second.kept_until);
	});
	has_new_blocks_ |= blocked != blocked_;
	blocked_ = std::move(blocked);
	for (Restriction &block : blocks) // The table has one entry for an address.
		if (const auto address = single_address_of(block))
			if (const auto other = others_until_ms.extract(*address))
				block.until_ms = std::max(block.until_ms, other.mapped());
	for (const auto &[address, until_ms] : others_until_ms)
		blocks.push_back({.topic = std::string(topic::block),
				  .subject = format_network(host_network(address)),
				  .until_ms = until_ms});
	return blocks;
}

std::set<Address> BlockedHosts::others_of(const Restriction &block) const
{
	const auto address = single_address_of(block);
	const auto host = address ? known_host(*address) : std::nullopt;
	return host ? host->others : std::set<Address>();
}

bool BlockedHosts::has_blocks() const
{
	const std::scoped_lock lock(mutex_);
	return !blocked_.empty();
}

bool BlockedHosts::has_new_blocks() const
{
	const std::scoped_lock lock(mutex_);
	return has_new_blocks_;
}

bool BlockedHosts::is_news(const netlink::Neighbour &entry) const
{
	if (!is_resolved(entry))
		return false;
	const std::scoped_lock lock(mutex_);
	const auto is_changed = [&](const auto &each) {
		const LinkHost &host = each.second.host;
		if (host.others.contains(entry.address))
			return entry.mac != host.mac;
		return entry.mac == host.mac && entry.address != each.first &&
		       !host.uncertain.contains(entry.address);
	};
	return (blocked_.contains(entry.address) && !hosts_.contains(entry.address)) ||
	       std::ranges::any_of(hosts_, is_changed);
}

void BlockedHosts::follow(const std::function<void()> &on_change, const std::stop_token &stop)
{
	std::unique_lock lock(mutex_);
	const std::set<Address> blocked = blocked_;
	has_new_blocks_ = false;
	lock.unlock();
	std::erase_if(retry_due_, [&](const auto &each) { return !blocked.contains(each.first); });
	const auto table = blocked.empty() ? std::vector<netlink::Neighbour>() : links_.neighbours();
	std::string fault = table ? "" : table.error().what;
	std::set<Address> resolved;
	for (const netlink::Neighbour &entry : table ? *table : std::vector<netlink::Neighbour>())
		if (is_resolved(entry))
			resolved.insert(entry.address);
	for (const Address &address : blocked) {
		const auto before = known_host(address);
		const bool is_unknown = !before && !resolved.contains(address);
		if (is_unknown || (before && !before->is_confirmed)) {
			if (clock_.now() < retry_due_[address])
				continue;
			retry_due_[address] = clock_.now() + retry_period;
		}
		if (stop.stop_requested() || !table)
			break;
		if (is_unknown) {
			links_.solicit(address);
		} else if (const auto host = look_at(address, before, *table); host && host != before) {
			if (const auto kept = keep(address, *host, {}); !kept)
				fault = kept.error().what;
			else if (host->others != before.value_or(LinkHost()).others)
				on_change();
		}
	}
	if (std::exchange(fault_, fault) != fault && !fault.empty())
		log::warning("blocks: " + fault);
	save();
}

void BlockedHosts::save()
{
	std::string content;
	std::unique_lock lock(mutex_);
	for (const auto &[address, followed] : hosts_)
		if (followed.host.is_confirmed && blocked_.contains(address))
			content += text(content.empty() ? file_header : "", line_of(address, followed.host));
	lock.unlock();
	if (std::exchange(saved_, content) == content)
		return;
	if (const auto written = content.empty() ? files_.remove(path_) : write_whole(files_, path_, content);
	    !written)
		log::warning("blocks: a restart may forget the other addresses of blocked hosts: " +
			     written.error().what);
}

} // namespace neuwerk::daemon
