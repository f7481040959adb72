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

// Runs `nft`, in the helper.
class RedirectTable {
public:
	[[nodiscard]] Result<> keep(const Config &config, const std::vector<Endpoint> &listeners);
	static void remove();

private:
	std::mutex mutex_;
	std::string installed_;
};

// Has the helper check the table periodically, and remove it when this object is destroyed.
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
	std::vector<Endpoint> listeners_;
	std::string rules_, fault_ = "it is starting";
	std::jthread thread_;
};

} // namespace neuwerk::daemon
