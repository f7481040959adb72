// Tests that an upgrade changes the patterns of a file and nothing else.
#include "client/policy_upgrade.h"

#include <doctest/doctest.h>

namespace neuwerk::cli {

TEST_CASE("an upgrade keeps comments, line endings and the syntax of the file")
{
	const auto upgraded = [](const std::string &text) { return upgrade_policy(text).value().document; };
	CHECK(upgraded("# dns_hostname: x\r\n- {id: grüße, match: {dns_hostname: '^a\\.com$', proto: tcp}} # "
		       "web\r\n") ==
	      "# dns_hostname: x\r\n- {id: grüße, match: {hosts: [\"a.com\"], proto: tcp}} # web\r\n");
	CHECK(upgraded("id: dns_hostname\ndns_hostname: (^|\\.)a\\.com$ # all\n") ==
	      "id: dns_hostname\nhosts: [\".a.com\"] # all\n");
	CHECK(upgraded(R"([{"dns_hostname":null},{"dns_hostname":"^(a|b)\\.com$"}])") ==
	      R"([{"dns_hostname":null},{"hosts": ["a.com", "b.com"]}])");
}

TEST_CASE("an upgrade reports what it narrows and what it leaves")
{
	const UpgradedPolicy result = upgrade_policy("- dns_hostname: a.com\n- dns_hostname: &x '^b$'\n- "
						     "dns_hostname: *x\n- dns_hostname: '^c{2}$'\n")
					      .value();
	CHECK(result.rule_count == 1);
	REQUIRE(result.warnings.size() == 4);
	CHECK(result.warnings[0].ends_with("no longer matches names such as evila.com.evil.test"));
	CHECK(result.warnings[3] == "line 4: '^c{2}$' is left as it is: rewrite it by hand");
	CHECK_FALSE(upgrade_policy("a: ["));
}

} // namespace neuwerk::cli
