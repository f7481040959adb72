// Delivers queries for other resolvers to the proxy (`dns.redirect`).
//
// XDP passes these packets to the kernel, where an nftables table translates their destination. Without the
// table the kernel drops them, because data ports do not forward.
#pragma once

#include "controller/config/config.h"

#include <condition_variable>
#include <mutex>
#include <thread>

namespace neuwerk::daemon {

// Runs `nft` on its own thread, and removes the table when it is destroyed.
class DnsRedirect {
public:
	explicit DnsRedirect(const Config &config);

	void set_listeners(const std::vector<Endpoint> &listeners);
	[[nodiscard]] std::string fault() const; // empty: the table is installed

private:
	void run(const std::stop_token &stop);

	const Config &config_;
	mutable std::mutex mutex_;
	std::condition_variable_any changed_;
	std::string rules_, fault_ = "it is starting";
	std::jthread thread_;
};

} // namespace neuwerk::daemon
