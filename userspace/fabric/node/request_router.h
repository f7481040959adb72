// Routes an API request to the member that has its state. The first matching rule decides:
//
// 1. X-Neuwerk-Node names a member. The request carries credentials, so this node must trust that member.
// 2. The owner of the missing state is in the fabric that replicates it. This node fetches the state.
// 3. The owner is only in the routing fabric. The request goes there, and the state stays in its region.
//
// The receiver checks the credentials itself, and never routes the request again.
#pragma once

#include "api/http/server.h"
#include "fabric/node/direct_messages.h"
#include "fabric/node/links.h"

namespace neuwerk::daemon {

inline constexpr std::string_view node_header = "x-neuwerk-node";

// Safe from every thread, except set_locator().
class RequestRouter {
public:
	struct StateLocator {
		std::string fabric; // that replicates the state
		// Returns the member that created the request's state, if this node lacks it.
		std::function<std::optional<fabric::NodeId>(const api::Request &)> owner_of_missing;
	};

	// An empty `fabric` turns routing off.
	RequestRouter(std::string fabric, const Links &links, DirectMessages &messages);
	void set_locator(StateLocator locator)
	{
		locator_ = std::move(locator);
	}
	void set_server(api::Server &server)
	{
		server_ = &server;
	}

	[[nodiscard]] api::Whereabouts locate(const api::Request &request) const;
	[[nodiscard]] api::Response route(const api::PassedRequest &passed);
	// Returns the header that routes a request to this node, or none if routing is off.
	[[nodiscard]] api::Headers own_header() const;

private:
	[[nodiscard]] Result<std::optional<fabric::NodeId>> destination_of(const api::Request &request) const;
	[[nodiscard]] DirectMessages::Response handle(const Link &link, fabric::NodeId from,
						      const v1::gossip::Request &request);

	const std::string fabric_;
	const Links &links_;
	DirectMessages &messages_;
	StateLocator locator_{"", [](const api::Request &) { return std::nullopt; }};
	std::atomic<api::Server *> server_ = nullptr;
	std::atomic<std::size_t> routing_count_ = 0;
};

} // namespace neuwerk::daemon
