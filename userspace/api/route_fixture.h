// Provides route tests with a temporary store, the routes of one resource, and a router.
#pragma once

#include "api/all_routes.h"
#include "api/handling/fake_appliance.h"
#include "api/http/router.h"
#include "api/members/raft_peers.h"
#include "api/remembered_answers.h"
#include "store/state/temporary_store.h"

#include <boost/json.hpp>
#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace neuwerk::api {

namespace json = boost::json;

struct Answer {
	int status;
	std::string body;
	Headers headers;
	std::string content_type;

	[[nodiscard]] json::value tree() const
	{
		boost::system::error_code error;
		json::value value = json::parse(body, error);
		CHECK_MESSAGE(!error, "not JSON: ", body);
		return value;
	}
	// Returns the error message, or "" for a success.
	[[nodiscard]] std::string error() const
	{
		return status < 400 ? std::string() : std::string(tree().at("error").as_string());
	}
	[[nodiscard]] std::string header(std::string_view name) const
	{
		for (const auto &[key, value] : headers)
			if (key == name)
				return value;
		return {};
	}
};

// One appliance with the routes of one resource. Every caller is the admin "tester".
class RouteFixture {
public:
	explicit RouteFixture(void (*add_routes)(Routes &, Services &))
	    : RouteFixture(add_routes, std::make_shared<FakeAppliance>())
	{
	}
	RouteFixture(void (*add_routes)(Routes &, Services &), std::shared_ptr<FakeAppliance> appliance,
		     Cluster *cluster = nullptr)
	    : appliance_(std::move(appliance))
	{
		auto opened = identity::Identity::open(store(), sealing, now());
		REQUIRE(opened);
		identity_ = std::move(*opened);
		services_ =
			std::unique_ptr<Services>(new Services{store(), *identity_, *appliance_, *appliance_,
							       sealing, now(), "", "", 1 << 20, cluster});
		if (cluster)
			services_->peers.push_back(std::make_shared<RaftPeers>(*cluster));
		Routes routes;
		add_routes(routes, *services_);
		if (std::ranges::any_of(routes, [](const Route &route) { return bool(route.change); }))
			remember_answers(routes, *services_);
		const auto admin = [](const identity::Credentials &) -> Result<identity::Subject> {
			return identity::Subject{.sub = "tester", .roles = {"admin"}};
		};
		router_ = std::make_unique<Router>(std::move(routes), RouterOptions{.authenticate = admin});
	}

	// `target`: path and query as sent. Safe from every thread.
	Answer send(Method method, std::string_view target, std::string_view body = "", Headers headers = {})
	{
		Response response = handle(method, target, body, std::move(headers));
		return {response.status, std::move(response.body), std::move(response.headers),
			std::move(response.content_type)};
	}
	// Sends a GET and returns its stream, or nullptr if the response has none.
	std::shared_ptr<StreamSource> stream(std::string_view target)
	{
		return handle(Method::get, target, "", {}).stream;
	}
	Answer get(std::string_view target)
	{
		return send(Method::get, target);
	}

	[[nodiscard]] state::Store &store()
	{
		return *store_;
	}
	// Concatenates all records, to show what a stolen disk would reveal.
	[[nodiscard]] std::string everything_stored()
	{
		std::string all;
		const auto records = store().list("");
		REQUIRE(records);
		for (const state::Record &record : *records)
			all += record.key + "=" + record.value + "\n";
		return all;
	}
	void put_record(std::string_view key, std::string_view value)
	{
		REQUIRE(store().write(
			{.operations = {state::put(std::string(key), std::string(value))}, .actor = "test"}));
	}

	std::int64_t now_ms = 1'800'000'000'123;
	const crypto::SealingKey sealing{"test", std::string(32, 'k')};

private:
	Response handle(Method method, std::string_view target, std::string_view body, Headers headers)
	{
		const auto question = target.find('?');
		Head head{.request = {.method = method, .path = std::string(target.substr(0, question))},
			  .method = method,
			  .method_name = "GET"};
		if (question != std::string_view::npos)
			head.request.query = target.substr(question + 1);
		head.request.body = body;
		head.request.headers = std::move(headers);
		const Router::Match match = router_->match(head);
		const Router::Decision decision = router_->decide(match, head);
		return decision.refusal ? *decision.refusal : Router::handle(decision, head.request);
	}
	identity::WallClock now()
	{
		return [this] { return now_ms; };
	}

	state::TemporaryStore store_;
	std::shared_ptr<FakeAppliance> appliance_;
	std::unique_ptr<identity::Identity> identity_;
	std::unique_ptr<Services> services_;
	std::unique_ptr<Router> router_;
};

// A request that must be refused with the documented message.
struct Refusal {
	std::string_view body;
	int status;
	std::string_view message; // ends with '*': only the beginning is documented
};
inline void check_refusals(RouteFixture &bench, Method method, std::string_view target,
			   const std::vector<Refusal> &refusals)
{
	for (const Refusal &refusal : refusals) {
		CAPTURE(refusal.body);
		const Answer answer = bench.send(method, target, refusal.body);
		CHECK(answer.status == refusal.status);
		if (refusal.message.ends_with('*'))
			CHECK_MESSAGE(answer.error().starts_with(
					      refusal.message.substr(0, refusal.message.size() - 1)),
				      answer.error());
		else
			CHECK(answer.error() == refusal.message);
	}
}

} // namespace neuwerk::api
