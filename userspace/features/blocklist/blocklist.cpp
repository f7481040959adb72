// Validates requests to block and unblock, and writes the blocks to their address set.
#include "features/blocklist/blocklist.h"

#include "controller/sets/addresses/address_sets.h"
#include "base/spelling.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "features/blocklist/exemptions.h"
#include "features/blocklist/blocked_hosts.h"
#include "features/blocklist/stored_blocks.h"
#include "store/records/records.h"
#include "controller/modes/raft/cluster_node.h"
#include "controller/component/context.h"
#include "controller/component/metrics_page.h"
#include "controller/policy/enforcer.h"
#include "controller/modes/fabric/fabric_node.h"

#include <poll.h>

namespace neuwerk::daemon {

namespace {

constexpr Duration follow_period = std::chrono::seconds(5), shortest_pause = std::chrono::milliseconds(20);
constexpr int stop_poll_ms = 100, report_limit_count = 256;

Result<Network> normalise_subject(Restriction &block)
{
	std::string written = block.subject;
	if (written.starts_with('[') && written.ends_with(']'))
		written = written.substr(1, written.size() - 2);
	// A dual-stack server logs an IPv4 client as ::ffff:192.0.2.7, which parse_address() reads as IPv4.
	auto network = parse_network(parse_address(written).transform(format_address).value_or(written));
	const auto endpoint = parse_endpoint(written);
	if (const auto host =
		    endpoint ? endpoint->address : parse_address(written.substr(0, written.find('%')));
	    !network && host)
		return fail(ErrorKind::invalid_argument,
			    text("subject: a block covers all ports and interfaces: write ",
				 format_address(*host)));
	if (!network)
		return fail(ErrorKind::invalid_argument, "subject: " + network.error().what);
	block.subject = format_network(*network);
	return network;
}

// The new author's name can be longer, so the reason is shortened by whole UTF-8 characters until the event
// fits.
void keep_reason(Restriction &block, const std::string &reason)
{
	block.reason = reason;
	while (!block.reason.empty() &&
	       (block.subject.size() + to_payload(block).size() > fabric::event_limit_bytes ||
		(reason[block.reason.size()] & 0xc0) == 0x80))
		block.reason.pop_back();
}

bool is_in_any(const std::vector<Restriction> &blocks, const Address &address)
{
	return std::ranges::any_of(blocks, [&](const Restriction &each) {
		return parse_network(each.subject)->contains(address);
	});
}

} // namespace

Blocklist::Blocklist(Context &context, AddressSets &sets, ClusterNode &cluster, FabricNode &fabric)
    : context_(context), sets_(sets), cluster_(cluster), fabric_(fabric),
      hosts_(std::make_unique<BlockedHosts>(context.files, context.config.paths.state + "/blocked-hosts",
					    context.clock, kernel_links(),
					    std::bind_front(&Blocklist::exemptions, this))),
      applier_(fabric.event_log(), std::bind_front(&Blocklist::enforce, this),
	       std::bind_front(&Blocklist::exemptions, this),
	       std::bind_front(&BlockedHosts::widened, hosts_.get()))
{
	const auto share = [this](const EventRequest &, EmittedEvent &event) { share_with_cluster(event); };
	fabric.events().add_topics({{.name = topic::block,
				     .check = std::bind_front(&Blocklist::check_block, this),
				     .on_emitted = share},
				    {.name = topic::unblock,
				     .check = std::bind_front(&Blocklist::check_unblock, this),
				     .on_emitted = share}});
}

Blocklist::~Blocklist() = default;

Result<> Blocklist::start(Phase phase)
{
	if (phase == Phase::enforce && !follower_.joinable())
		follower_ = std::jthread(std::bind_front(&Blocklist::follow_hosts, this));
	if (phase == Phase::connect && cluster_.cluster() && !stored_) {
		stored_ = std::make_unique<StoredBlocks>(fabric_.event_log(), cluster_.store());
		writer_.start(follow_period, [this] { stored_->write_missing(); });
	}
	return {};
}

// A member of an earlier release has stored no report, and ignores the record.
void Blocklist::share_with_cluster(EmittedEvent &event)
{
	if (context_.config.subscription && event.fabrics.empty())
		event.warnings.emplace_back("it applies only to this node: sharing blocks requires a fabric");
	if (!stored_)
		return;
	event.is_committed = stored_->commit(event.restriction.subject);
	if (!event.fabrics.empty())
		return;
	if (!event.is_committed)
		event.warnings.emplace_back("the cluster has not committed it, so it applies only to this "
					    "node for now: check `neuwerkctl cluster info`");
	const auto nodes = cluster_.cluster()->state().value_or(api::ClusterState()).nodes;
	for (const api::ClusterNode &node : nodes)
		if (!node.is_self && node.version != context_.version &&
		    !cluster_.store()
			     .get(text(records::key::member_reports, node.node_id))
			     .value_or(std::nullopt))
			event.warnings.push_back(
				text("the member at ", node.endpoint, " may ignore it until it is upgraded"));
}

void Blocklist::stop()
{
	follower_ = {};
	writer_.stop();
	stored_.reset();
}

void Blocklist::add_metrics(MetricsPage &page) const
{
	if (context_.startup.is_serving)
		page.gauge("neuwerk_blocks", static_cast<double>(active_blocks().size()),
			   "Active temporary blocks");
}

std::vector<Restriction> Blocklist::active_blocks() const
{
	const std::int64_t now_ms = fabric_.event_log().now_ms();
	return fabric_.event_log().read(
		[&](const Restrictions &all) { return all.all_active(topic::block, now_ms); });
}

std::vector<Exemption> Blocklist::exemptions() const
{
	std::vector<Exemption> found = exemptions_of_host(context_.config, context_.files);
	if (!fabric_.check_connected())
		return found;
	if (api::Cluster *cluster = cluster_.cluster())
		for (const api::ClusterNode &node : cluster->state().value_or(api::ClusterState()).nodes)
			add_exemption(found, node.endpoint, "a member of the cluster");
	for (const auto &link : fabric_.links().all())
		for (const fabric::Member &member : link->members())
			if (is_up(member) && link->trust().trusts(member))
				add_exemption(found, format_address(member.endpoint.address),
					      "a member of fabric " + link->config().name);
	return found;
}

Result<> Blocklist::check_block(const EventRequest &request, EmittedEvent &event) const
{
	Restriction &block = event.restriction;
	const auto network = NW_TRY(normalise_subject(block));
	const auto blocks = active_blocks();
	const auto before = std::ranges::find(blocks, block.subject, &Restriction::subject);
	if (block.until_ms - block.since_ms > retention_ms)
		return fail(ErrorKind::invalid_argument,
			    "ttl: a block needs a ttl of at most 24h: use the policy for longer blocks");
	if (network.length < widest_block_bits(network))
		return fail(ErrorKind::invalid_argument,
			    text("subject: ", block.subject, " is wider than /", widest_block_bits(network),
				 ": that belongs in the policy"));
	if (!network.address.is_ipv4() && network.address.is_link_local() &&
	    network.length != network.address.bit_count())
		return fail(ErrorKind::invalid_argument,
			    text("subject: ", block.subject,
				 " is link-local, so it covers hosts on every link: block single addresses"));
	if (before == blocks.end() && blocks.size() >= block_limit_count)
		return fail(
			ErrorKind::conflict,
			text(blocks.size(), " blocks are active: remove some, or put them into the policy"));
	if (const auto caller = parse_address(request.peer); caller && network.contains(*caller))
		return fail(ErrorKind::conflict,
			    text(block.subject, " is not blocked: this request comes from ", request.peer));
	const std::vector<Exemption> exempt = exemptions();
	for (const Exemption &exemption : exempt) {
		if (covers(exemption.network, network))
			return fail(ErrorKind::conflict,
				    text(block.subject, " is never blocked: ",
					 format_network(exemption.network), " is ", exemption.why));
		if (const std::string line =
			    text(format_network(exemption.network), " stays open: it is ", exemption.why);
		    covers(network, exemption.network) && std::ranges::count(event.warnings, line) == 0)
			event.warnings.push_back(line);
	}
	if (before != blocks.end() && is_blank(block.reason))
		keep_reason(block, before->reason);
	if (before != blocks.end() && before->until_ms > block.until_ms)
		event.warnings.push_back(text("this shortens the block by ", before->by,
					      ", which lasted until ", format_time(before->until_ms)));
	if (network.length != network.address.bit_count())
		return {};
	return check_host(network.address, request, event);
}

Result<> Blocklist::check_host(const Address &address, const EventRequest &request, EmittedEvent &event) const
{
	const auto examined = hosts_->examine(address);
	if (!examined)
		event.warnings.push_back(examined.error().what);
	const LinkHost host = examined.value_or(std::nullopt).value_or(LinkHost());
	if (const auto caller = parse_address(request.peer); caller && host.others.contains(*caller))
		return fail(ErrorKind::conflict,
			    text(event.restriction.subject, " is not blocked: this request comes from ",
				 request.peer, ", which has the same MAC address"));
	std::string others;
	for (const Address &other : host.others)
		others += text(others.empty() ? "" : ", ", format_address(other));
	if (!others.empty())
		event.warnings.push_back("the block also covers the host's other addresses: " + others);
	if (host.is_router && !host.uncertain.empty())
		event.warnings.emplace_back(
			"the block covers only this address, because its MAC address belongs to a "
			"router or to an exempt host");
	const auto blocks = active_blocks();
	for (const Address &other : host.uncertain)
		if (!host.is_router && host.uncertain.size() < host_address_limit_count &&
		    !is_in_any(blocks, other))
			event.other_addresses.push_back(format_address(other));
	return {};
}

std::optional<Restriction> Blocklist::block_of_host(const Address &address) const
{
	std::optional<Restriction> longest;
	for (const Restriction &block : active_blocks())
		if (hosts_->others_of(block).contains(address) &&
		    (!longest || block.until_ms > longest->until_ms))
			longest = block;
	return longest;
}

// The kernel reports a new address within milliseconds. The periodic pass repeats unanswered probes.
void Blocklist::follow_hosts(const std::stop_token &stop)
{
	std::optional<netlink::Socket> reports;
	for (Instant due{}; !stop.stop_requested();) {
		if (!hosts_->has_blocks())
			reports.reset();
		else if (!reports)
			(void)netlink::Socket::open(NETLINK_ROUTE, netlink::group_bit(RTNLGRP_NEIGH))
				.transform([&](netlink::Socket &&opened) { reports = std::move(opened); });
		bool has_news = hosts_->has_new_blocks() || context_.clock.now() >= due;
		pollfd readable{reports ? reports->fd() : -1, POLLIN, 0};
		const auto on_report = [&](const netlink::Message &report) {
			has_news = has_news || hosts_->is_news(netlink::neighbour_of(report));
		};
		if (poll(&readable, 1, has_news ? 0 : stop_poll_ms) > 0 && reports &&
		    !reports->drain(report_limit_count, on_report))
			has_news = true;
		if (!has_news)
			continue;
		hosts_->follow([this] { applier_.refresh(); }, stop);
		due = context_.clock.now() + follow_period;
		std::this_thread::sleep_for(shortest_pause);
	}
}

Result<> Blocklist::enforce(std::span<const dataplane::Block> table)
{
	// An expiry is computed from two clocks. Rounding keeps that jitter from changing every entry.
	using Tenths = std::chrono::duration<std::int64_t, std::deci>;
	const Instant now = context_.clock.now();
	const auto origin = std::make_shared<const std::string>(topic::block);
	std::vector<address_sets::Entry> entries;
	std::vector<Entry> enforced;
	for (const auto &[network, remaining_ms] : table) {
		const Instant expiry =
			std::chrono::ceil<Tenths>(now + std::chrono::milliseconds(remaining_ms));
		entries.push_back(
			{network, remaining_ms == 0, remaining_ms == 0 ? Instant::max() : expiry, origin});
		enforced.push_back({network, remaining_ms == 0 ? Instant() : expiry});
	}
	const auto replace = [&](address_sets::SetStore &store) {
		return table.empty() ? store.erase(address_sets::blocks_set)
				     : store.replace(address_sets::blocks_set, std::move(entries));
	};
	Result<> written =
		sets_.change(replace).and_then([&] { return context_.enforcer.set_blocks(table); });
	const std::scoped_lock lock(listener_mutex_);
	if (listener_)
		listener_(enforced);
	enforced_ = std::move(enforced);
	return written;
}

void Blocklist::on_change(Listener listener)
{
	const std::scoped_lock lock(listener_mutex_);
	listener_ = std::move(listener);
	if (enforced_)
		listener_(*enforced_);
}

Result<> Blocklist::check_unblock(const EventRequest &, EmittedEvent &event) const
{
	const auto network = NW_TRY(normalise_subject(event.restriction));
	const std::string &subject = event.restriction.subject;
	const auto blocks = active_blocks();
	for (const Restriction &other : blocks)
		if (other.subject != subject && covers(parse_network(other.subject).value(), network))
			event.warnings.push_back(
				text("it lies in the block of ", other.subject, ", and stays blocked"));
	if (const auto other = block_of_host(network.address);
	    other && network.length == network.address.bit_count())
		event.warnings.push_back(text("it has the same MAC address as ", other->subject,
					      ", and stays blocked until you unblock that"));
	if (std::ranges::count(blocks, subject, &Restriction::subject) == 0)
		return fail(ErrorKind::not_found,
			    text(subject, " has no block",
				 event.warnings.empty() ? "" : " of its own: " + event.warnings.front()));
	for (const Address &other : hosts_->others_of(event.restriction))
		if (is_in_any(blocks, other))
			event.warnings.push_back(text("this host also has the address ",
						      format_address(other), ", which stays blocked"));
	return {};
}

} // namespace neuwerk::daemon
