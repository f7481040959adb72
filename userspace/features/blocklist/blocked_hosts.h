// Follows the hosts whose address is blocked, so that the block also covers their other addresses.
//
// Each node does this on its own, because only the nodes on a host's link know its MAC address. The poller
// has the kernel resolve the client of every new flow, so the neighbour table shows each address that is in
// use.
#pragma once

#include "base/clock.h"
#include "base/files.h"
#include "features/blocklist/block_table.h"
#include "features/blocklist/neighbours.h"

#include <mutex>
#include <stop_token>

namespace neuwerk::daemon {

// Safe from every thread, except that only one thread may call follow().
class BlockedHosts {
public:
	static constexpr std::size_t host_limit_count = 128;
	static constexpr Duration retry_period = std::chrono::seconds(15);    // for an address that is silent
	static constexpr Duration request_timeout = std::chrono::seconds(30); // from examine() to the block

	// Reads the hosts of the previous run from `path`.
	BlockedHosts(Files &files, std::string path, const Clock &clock, LinkAccess links,
		     std::function<std::vector<Exemption>()> exemptions);

	// Finds the host at an address that is about to be blocked. Fails if too many hosts are followed.
	[[nodiscard]] Result<std::optional<LinkHost>> examine(const Address &address);
	// Takes the active blocks, and adds one for each other address of their hosts.
	[[nodiscard]] std::vector<Restriction> widened(std::vector<Restriction> blocks);
	[[nodiscard]] std::set<Address> others_of(const Restriction &block) const;

	[[nodiscard]] bool has_blocks() const;     // of single addresses
	[[nodiscard]] bool has_new_blocks() const; // since the last follow()
	// Returns whether a change of a neighbour entry may concern a block.
	[[nodiscard]] bool is_news(const netlink::Neighbour &entry) const;
	// Updates and saves the hosts, and calls `on_change` if the addresses of one have changed.
	void follow(const std::function<void()> &on_change, const std::stop_token &stop = {});

private:
	struct Followed {
		LinkHost host;
		Instant kept_until = {}; // even without a block
	};
	[[nodiscard]] std::optional<LinkHost> look_at(const Address &address, std::optional<LinkHost> host,
						      std::span<const netlink::Neighbour> table) const;
	[[nodiscard]] std::optional<LinkHost> known_host(const Address &address) const;
	[[nodiscard]] Result<> keep(const Address &address, const LinkHost &host, Instant until);
	void save();

	Files &files_;
	const std::string path_;
	const Clock &clock_;
	const LinkAccess links_;
	const std::function<std::vector<Exemption>()> exemptions_;
	std::map<Address, Instant> retry_due_; // for follow()
	std::string saved_, fault_;            // likewise

	mutable std::mutex mutex_; // for the members below
	std::set<Address> blocked_;
	bool has_new_blocks_ = false;
	std::map<Address, Followed> hosts_; // by blocked address
};

} // namespace neuwerk::daemon
