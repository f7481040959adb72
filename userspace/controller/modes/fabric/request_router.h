// Routes an API request to the member that has its state. The first matching rule decides:
//
// 1. X-Neuwerk-Node names a member. The request carries credentials, so this node must trust that member.
// 2. The owner of the missing state is in the fabric that replicates it. This node fetches the state.
// 3. The owner is only in the routing fabric. The request goes there, and the state stays in its region.
//
// Members that trust a shared key also route to each other over that fabric, without `http.routing`.
// The receiver checks the credentials itself, and never routes the request again.
#pragma once

#include "api/handling/peers.h"
#include "api/http/server.h"
#include "controller/modes/fabric/direct_messages.h"
#include "controller/modes/fabric/links.h"

namespace neuwerk::daemon {

using api::node_header;

// Safe from every thread, except set_locator().
class RequestRouter {
public:
	struct StateLocator {
		std::string fabric; // that replicates the state
		// Returns the member that created the request's state, if this node lacks it.
		std::function<std::optional<fabric::NodeId>(const api::Request &)> owner_of_missing;
		// Returns true if checking credentials can wait for other members.
		std::function<bool()> may_wait = [] { return false; };
	};

	// `fabric` is that of `http.routing`, and can be empty.
	RequestRouter(std::string fabric, const Links &links, DirectMessages &messages, bool is_enabled);
	void set_locator(StateLocator locator)
	{
		locator_ = std::move(locator);
	}
	void set_server(api::Server &server)
	{
		server_ = &server;
	}

	[[nodiscard]] api::StateLocation locate(const api::Request &request) const;
	[[nodiscard]] api::Response route(const api::PassedRequest &passed);
	// Returns the header that routes a request to this node, or none if routing is off.
	[[nodiscard]] api::Headers own_header() const;

	// These four concern the members that trust the same shared key.
	[[nodiscard]] std::vector<std::string> peer_ids() const; // of those that are up
	// Returns that member's unfiltered response. Returns nullopt if the caller must handle the request
	// itself: the id names no peer that is up, or another member has routed the request here.
	[[nodiscard]] std::optional<api::Response> forward(std::string_view id, const std::string &method,
							   const api::Request &request);
	// Sends the request to those of the members that are up, in parallel. Returns their responses by id.
	[[nodiscard]] std::map<std::string, api::Response> forward_to_all(const std::vector<std::string> &ids,
									  const api::PassedRequest &passed);

private:
	static constexpr Duration routing_timeout = std::chrono::seconds(15);

	struct Destination {
		const Link *link;
		fabric::NodeId node;
	};
	[[nodiscard]] const Link *key_trusted_link() const;
	[[nodiscard]] std::vector<fabric::NodeId> key_trusted_peers() const;
	[[nodiscard]] Result<std::optional<Destination>> destination_named(std::string_view name) const;
	[[nodiscard]] Result<std::optional<Destination>> destination_of(const api::Request &request) const;
	[[nodiscard]] std::vector<api::Response> send(const Link &link,
						      const std::vector<fabric::NodeId> &nodes,
						      const api::PassedRequest &passed,
						      Duration timeout = routing_timeout);
	[[nodiscard]] DirectMessages::Response handle(const Link &link, fabric::NodeId from,
						      const v1::gossip::Request &request);

	const std::string fabric_;
	const bool is_enabled_;
	const Links &links_;
	DirectMessages &messages_;
	StateLocator locator_{"", [](const api::Request &) { return std::nullopt; }};
	std::atomic<api::Server *> server_ = nullptr;
	std::atomic<std::size_t> routing_count_ = 0;
};

} // namespace neuwerk::daemon
