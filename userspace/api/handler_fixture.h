// Lets tests call the handlers of the identity routes directly, as any subject and without a router.
#pragma once

#include "api/all_routes.h"
#include "api/handling/fake_appliance.h"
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

class HandlerFixture {
public:
	explicit HandlerFixture(void (*add_routes)(Routes &, Services &))
	{
		auto opened = identity::Identity::open(*store, sealing, [this] { return now_ms; });
		REQUIRE(opened);
		identity = std::move(*opened);
		services_ = std::unique_ptr<Services>(new Services{*store, *identity, appliance_, appliance_,
								   sealing, [this] { return now_ms; }, "", "",
								   1 << 20});
		add_routes(routes, *services_);
		if (std::ranges::any_of(routes, [](const Route &route) { return bool(route.change); }))
			remember_answers(routes, *services_);
	}

	// `path` is the template from the route table.
	Response call(Method method, std::string_view path, std::string_view body = "",
		      std::vector<std::string> parameters = {})
	{
		for (const auto &route : routes)
			if (route.method == method && route.path == path) {
				const Request request{method, std::string(path), "",
						      {},     std::string(body), peer};
				return route.handle(Call{request, subject, std::move(parameters)});
			}
		FAIL("no such route: ", path);
		return {};
	}
	// Does the same with an Idempotency-Key.
	Response ask(Method method, std::string_view path, std::string_view body, std::string key = "k1",
		     std::vector<std::string> parameters = {})
	{
		for (const Route &route : routes)
			if (route.method == method && route.path == path) {
				const Request request{method,
						      std::string(path),
						      "",
						      {{"Idempotency-Key", std::move(key)}},
						      std::string(body),
						      peer};
				return route.handle(Call{request, subject, std::move(parameters)});
			}
		FAIL("no such route: ", path);
		return {};
	}

	std::int64_t now_ms = 1'800'000'000'000;
	state::TemporaryStore store{state::Options{.now_ms = [this] { return now_ms; }}};
	const crypto::SealingKey sealing{"local-v1", std::string(32, 'k')};
	identity::Subject subject{.sub = "tester", .roles = {"admin"}};
	std::string peer = "192.0.2.1";
	std::unique_ptr<identity::Identity> identity;
	Routes routes;

private:
	FakeAppliance appliance_;
	std::unique_ptr<Services> services_;
};

[[nodiscard]] inline boost::json::object object_of(const Response &response)
{
	boost::system::error_code error;
	const auto parsed = boost::json::parse(response.body, error);
	REQUIRE_MESSAGE((!error && parsed.is_object()), response.body);
	return parsed.get_object();
}

[[nodiscard]] inline boost::json::array array_of(const Response &response)
{
	boost::system::error_code error;
	const auto parsed = boost::json::parse(response.body, error);
	REQUIRE_MESSAGE((!error && parsed.is_array()), response.body);
	return parsed.get_array();
}

// Returns, for example, "404 token not found". For a success it returns only the status.
[[nodiscard]] inline std::string outcome_of(const Response &response)
{
	std::string status = std::to_string(response.status);
	if (response.status < 400)
		return status;
	return status + " " + std::string(object_of(response).at("error").as_string());
}

[[nodiscard]] inline std::string text_of(const boost::json::object &object, std::string_view key)
{
	return std::string(object.at(key).as_string());
}

} // namespace neuwerk::api
