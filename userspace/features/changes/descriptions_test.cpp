// Tests the sentences of the list of changes.
#include "features/changes/descriptions.h"

#include <boost/json.hpp>
#include <doctest/doctest.h>

TEST_CASE("a change is described with the names in its path and its body")
{
	const neuwerk::identity::Subject subject;
	const auto described = [&](std::string_view method, std::string_view path,
				   std::vector<std::pair<std::string, std::string>> object = {},
				   bool is_success = true) {
		return neuwerk::daemon::describe_change(
			{false, is_success, subject, "", method, path, "", 200, std::move(object)}, {},
			std::identity());
	};
	CHECK(described("DELETE", "/api/v1/policy/groups/office/rules/{group}") ==
	      "Deleted the rule {group} of the group office");
	CHECK(described("PUT", "/api/v1/policy") == "Applied a policy");
	CHECK(described("POST", "/api/v1/events", {{"topic", "unblock.ip"}, {"subject", "192.0.2.7"}}) ==
	      "Unblocked 192.0.2.7");
	CHECK(described("POST", "/api/v1/events", {{"topic", "custom.a"}, {"subject", "b"}}) ==
	      "Sent the event custom.a for b");
	CHECK(described("POST", "/api/v1/service-accounts").empty());
	CHECK(described("PUT", "/api/v1/feeds/ads/more").empty());
	CHECK(described("DELETE", "/api/v1/feeds/ads", {}, false).empty());
}

TEST_CASE("a change names its object and the fields that differ, and repeats no secret")
{
	const neuwerk::identity::Subject subject;
	const auto described = [&](std::string_view method, const std::string &path, std::string_view before,
				   std::string_view after, std::string_view body = "") {
		return neuwerk::daemon::describe_change(
			{false, true, subject, "", method, "/api/v1/" + path, "", 200},
			{boost::json::parse(before), boost::json::parse(after),
			 neuwerk::daemon::secret_fields_in(body)},
			[](const std::string &id) { return "<" + id + ">"; });
	};
	CHECK(described("PUT", "service-accounts/a", R"({"role":"admin","description":null})",
			R"({"role":"readonly","description":"CI"})") ==
	      "Changed the service account <a>: role from admin to readonly; description from none to CI");
	CHECK(described("POST", "service-accounts/a/tokens", "null",
			R"({"token":"secret","token_meta":{"id":"t","role":"admin"}})") ==
	      "Created the token <t> with the role admin");
	CHECK(described("PATCH", "feeds/ads", R"({"select":["a=1","b=2"],"state":"current"})",
			R"({"select":[],"state":"downloading"})",
			R"({"url":"https://example.com/secret"})") ==
	      "Changed the feed ads: select from a=1, b=2 to none; url set again");
	CHECK(described("PUT", "feeds/ads", "null", "{}") == "Added the feed ads");
	CHECK(described("PUT", "settings/threat-intel", R"({"source":null})", R"({"source":"local"})") ==
	      "Changed the settings of threat feeds: nothing changed");
	CHECK(described("PUT", "settings/performance-mode", "null", R"({"enabled":false})") ==
	      "Turned the recording of denials off");
	CHECK(described("PUT", "settings/log-level", "null", R"({"level":"debug","expires_at":null})") ==
	      "Set the log level to debug");
}
