// Serves the routes through which a browser logs in with an identity provider.
#pragma once

#include "base/clock.h"
#include "controller/component/metrics_page.h"
#include "features/login/login_context.h"
#include "features/login/sso/sso.h"

#include <deque>
#include <map>
#include <mutex>

namespace neuwerk::daemon {

struct Context;
class Users;

// Safe from every thread.
class SsoLogin {
public:
	SsoLogin(Context &context, LoginContext &login, Users &users)
	    : context_(context), login_(login), users_(users)
	{
	}

	void add_routes(api::Routes &routes, api::Services &services);
	void add_metrics(MetricsPage &page) const;

private:
	static constexpr std::size_t sso_request_limit_count = 24;

	struct Exchange;
	using Reply = sso::Outcome<api::Response>;
	using Step = Reply (SsoLogin::*)(Exchange &);
	[[nodiscard]] api::Response run(std::string_view name, Step step, api::Services &services,
					const api::Call &call);
	[[nodiscard]] Reply start(Exchange &exchange);
	[[nodiscard]] Reply callback(Exchange &exchange);
	[[nodiscard]] Reply logout(Exchange &exchange);
	[[nodiscard]] api::Response list_providers(api::Services &services, const api::Call &call);

	[[nodiscard]] sso::Outcome<sso::User> authenticate(const Exchange &exchange,
							   const sso::PendingLogin &login);
	[[nodiscard]] sso::Outcome<api::SsoEndpoints> endpoints_of(const api::SsoProvider &provider);
	[[nodiscard]] std::string base_url(const api::Services &services, const api::Request &request) const;
	[[nodiscard]] bool shares_records(const api::Services &services) const;

	Context &context_;
	LoginContext &login_;
	Users &users_;
	ConcurrencyLimit requests_{sso_request_limit_count};

	mutable std::mutex mutex_;
	struct Discovery {
		api::SsoEndpoints endpoints;
		Instant expiry;
	};
	std::map<std::string, Discovery> discoveries_; // by the hash of the provider's record
	// The provider accepts a code once. This list adds a clear message on the node that took the
	// callback.
	std::deque<std::string> used_states_;
	std::map<Labels, std::uint64_t> counts_;
};

} // namespace neuwerk::daemon
