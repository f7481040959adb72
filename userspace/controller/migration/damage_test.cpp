// A directory with one fault: the error names the file and nothing is taken over; and what a comparison
// finds.
#include "controller/migration/old_node.h"

#include <vector>

using namespace neuwerk;
using namespace neuwerk::migration;

namespace {

struct Fault {
	std::string file;
	std::optional<std::string> content; // nullopt: it is missing
	std::string named;                  // empty: `file`
	std::string why;
};

std::vector<Fault> faults()
{
	const std::string account = text("service-accounts/accounts/", deploy, ".json");
	const std::string token = text("service-accounts/tokens/", eternal, ".json");
	const std::string integration = text("integrations/integrations/", cluster_one, ".json");
	const std::string provider = text("sso/providers/", corporate, ".json");
	return {
		{"local-policy-store/policy.json", "", "", "the file is empty, as after a full disk"},
		{"local-policy-store/policy.json", "{\"policy\":", "", "no JSON: "},
		{"local-policy-store/policy.json", "[]", "", "no JSON object"},
		{"local-policy-store/policy.json", "{}", "", "no object 'policy'"},
		{"local-policy-store/policy.json", R"({"policy":{"dns_hostname":1}})", "", "not enforced"},
		{"http-tls/api-auth.json", "{}", "", "api auth keyset: active_kid or keys is missing"},
		{"service-accounts/index.json", "{}", "", "no list 'accounts'"},
		{account, std::nullopt, "", "missing, but "},
		{account, R"({"id":"x","created_at":"2025-01-01T00:00:00Z"})", "", "no service account"},
		{account, R"({"created_at":"yesterday"})", "", "created_at: \"yesterday\" is no time"},
		{token, std::nullopt, "", "missing, but "},
		{token, R"({"created_at":"2025-01-01T00:00:00Z"})", "", "no token"},
		{token, R"({"created_at":"2025-01-01T00:00:00Z","expires_at":7})", "",
		 "expires_at: 7 is no time"},
		{"http-tls/ca.key", std::nullopt, "", "missing, and it signs"},
		{"http-tls/ca.key", "no key", "", "private key"},
		{"http-tls/ca.crt", std::nullopt, "", "is there without"},
		{"http-tls/intercept-ca.key", std::nullopt, "http-tls/intercept-ca.crt", "is there without"},
		{"integrations/secret.key", std::nullopt, "", "missing: the secrets beside it"},
		{"integrations/secret.key", "short", "", "5 bytes, not 32"},
		{"integrations/secret.key", std::string(32, 'x'), integration, "another secret.key"},
		{integration, "{}", "", "service_account_token_envelope: no envelope"},
		{integration, R"({"service_account_token":"clear","id":"x"})", "", "created_at"},
		{"sso/secret.key", std::nullopt, "", "missing: the secrets beside it"},
		{provider, R"({"client_secret":"clear","id":"x"})", "", "created_at"},
		{"settings/performance-mode.json", "{\"enabled\":1}", "", "neither true nor false"},
		{"settings/threat-intel.json", "{\"enabled\":true}", "", "alert_threshold"},
		{"settings/threat-intel-silences.json", "", "", "the file is empty"},
		{"settings/threat-intel-silences.json", R"({"items":[{"kind":"exact","value":"x"}]})", "",
		 "requires indicator_type"},
	};
}

// What a comparison says after `key` became `value`; "" as value: it was deleted.
std::string drift(const std::string &key, const std::string &value)
{
	const OldNode old;
	NewNode node(old);
	node.order.verify = true;
	node.must_take_over();
	node.must_take_over(); // and nothing has changed since
	REQUIRE(node.store->write({{value.empty() ? state::erase(key) : state::put(key, value)}, "test"}));
	return node.refusal();
}

std::string changed(std::string record, std::string_view from, std::string_view to)
{
	const std::size_t at = record.find(from);
	REQUIRE(at != std::string::npos);
	return record.replace(at, from.size(), to);
}

} // namespace

TEST_CASE("each damaged file is named with its fault, and nothing at all is taken over")
{
	for (const Fault &fault : faults()) {
		CAPTURE(fault.file);
		CAPTURE(fault.why);
		const OldNode old;
		if (fault.content)
			old.write(fault.file, *fault.content);
		else
			old.remove(fault.file);
		NewNode node(old);
		const std::string refusal = node.refusal();
		CAPTURE(refusal);
		CHECK(refusal.starts_with("migration: "));
		CHECK(refusal.find(old.path(fault.named.empty() ? fault.file : fault.named)) !=
		      std::string::npos);
		CHECK(refusal.find(fault.why) != std::string::npos);
		CHECK(node.store->list("")->empty());
		CHECK_FALSE(node.has_marker());
	}
}

TEST_CASE("a directory of the first versions is not taken for an empty one")
{
	const OldNode old;
	old.remove("local-policy-store/policy.json");
	old.write("local-policy-store/active.json", R"({"id":"x"})");
	CHECK(NewNode(old).refusal().find("start the last version of the earlier implementation once") !=
	      std::string::npos);
}

TEST_CASE("a comparison names the first field that differs")
{
	const OldNode old;
	NewNode node(old);
	node.must_take_over();
	const std::string account = text("auth/service-accounts/item/", deploy);
	const std::string token = text("auth/service-accounts/tokens/item/", eternal);
	const struct {
		std::string key, value, what;
	} drifts[] = {
		{"policy/state", "{}", "the content of the policy is not that of revision 2, by alice"},
		{"auth/api_keys",
		 changed(node.get("auth/api_keys"), "\"active_kid\":\"old\"", "\"active_kid\":\"new\""),
		 "api-auth.json: active_kid is \"old\" there, and \"new\" in the records"},
		{account, changed(node.get(account), "\"role\":\"admin\"", "\"role\":\"readonly\""),
		 "role is \"admin\" there, and \"readonly\" in the records"},
		{account, "", text("there is no record ", account)},
		{token, changed(node.get(token), "\"status\":\"active\"", "\"status\":\"revoked\""),
		 "status is \"active\" there, and \"revoked\" in the records"},
		{"auth/service-accounts/item/new", "{}",
		 "it has nothing for record auth/service-accounts/item/new"},
		{"http/ca/cert", "another", "record http/ca/cert says something else"},
		{"settings/tls_intercept/ca_cert_pem", "another", "ca_cert_pem says something else"},
	};
	for (const auto &[key, value, what] : drifts) {
		CAPTURE(key);
		const std::string refusal = drift(key, value);
		CAPTURE(refusal);
		CHECK(refusal.starts_with("cluster.migrate_verify: "));
		CHECK(refusal.find(what) != std::string::npos);
	}
}

TEST_CASE("the use of a token is no difference")
{
	CHECK(drift(text("auth/service-accounts/tokens/used/", eternal), R"({"at_s":1800000000})") == "");
}
