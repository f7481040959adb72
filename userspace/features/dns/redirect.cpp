// Writes the table `inet neuwerk_dns`, and restores it after another program has flushed the ruleset.
#include "features/dns/redirect.h"

#include "base/address.h"
#include "base/helper/helper.h"
#include "base/text.h"
#include "controller/supervision/run_command.h"

#include <net/if.h>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr auto check_period = std::chrono::seconds(5);
constexpr std::string_view table = "inet neuwerk_dns";

CommandOutput nft(const auto &...commands)
{
	return run_command({"nft", text(commands...)});
}

// One transaction replaces the rules. Returns the error, if any.
std::string install(const std::string &rules)
{
	if (rules.empty())
		return "it needs an inside port, and a listener that is not on a loopback address";
	const CommandOutput done =
		nft("add table ", table, "; add chain ", table,
		    " queries { type nat hook prerouting priority dstnat; }; flush table ", table, rules);
	return done.exit_status == 0
		       ? ""
		       : text("nft failed: ", done.error, done.output.substr(0, done.output.find('\n')));
}

std::string rules_of(const Config &config, const std::vector<Endpoint> &listeners)
{
	std::string rules;
	for (const bool is_ipv4 : {true, false}) {
		const auto listener = std::ranges::find_if(listeners, [&](const Endpoint &each) {
			return each.address.is_ipv4() == is_ipv4 && !each.address.is_loopback();
		});
		for (const dataplane::PortSpec &port : config.dataplane.ports)
			if (listener != listeners.end() && port.side != NW_SIDE_OUTSIDE)
				rules += text("; add rule ", table, " queries iif ",
					      if_nametoindex(port.interface.c_str()),
					      " meta l4proto { tcp, udp } th dport 53 dnat ",
					      is_ipv4 ? "ip" : "ip6", " to ", format_endpoint(*listener));
	}
	return rules;
}

} // namespace

Result<> RedirectTable::keep(const Config &config, const std::vector<Endpoint> &listeners)
{
	const std::string wanted = rules_of(config, listeners);
	const std::scoped_lock lock(mutex_);
	if (wanted == installed_ && nft("list table ", table).output.contains(" dnat "))
		return {};
	const std::string fault = install(wanted);
	installed_ = fault.empty() ? wanted : "";
	return fault.empty() ? Result<>() : fail(ErrorKind::unavailable, fault);
}

void RedirectTable::remove()
{
	(void)nft("delete table ", table);
}

DnsRedirect::DnsRedirect(const Config &config) : config_(config) {}

void DnsRedirect::set_listeners(const std::vector<Endpoint> &listeners)
{
	std::string rules = rules_of(config_, listeners);
	const std::lock_guard lock(mutex_);
	rules_ = std::move(rules);
	listeners_ = listeners;
	changed_.notify_all();
	if (!thread_.joinable())
		thread_ = std::jthread([this](const std::stop_token &stop) { run(stop); });
}

std::string DnsRedirect::fault() const
{
	const std::lock_guard lock(mutex_);
	return fault_;
}

void DnsRedirect::run(const std::stop_token &stop)
{
	for (std::unique_lock lock(mutex_); !stop.stop_requested();) {
		const std::string wanted = rules_;
		helper::KeepDnsRedirect request{listeners_};
		lock.unlock();
		const Result<> kept = helper::call(std::move(request));
		lock.lock();
		fault_ = kept ? "" : kept.error().what;
		changed_.wait_for(lock, stop, check_period, [&] { return rules_ != wanted; });
	}
	(void)helper::call(helper::RemoveDnsRedirect{});
}

} // namespace neuwerk::daemon
