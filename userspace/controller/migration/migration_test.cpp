// What is taken over, when, and what a crash leaves.
#include "controller/migration/old_node.h"

#include "store/identity/identity.h"

using namespace neuwerk;
using namespace neuwerk::migration;

namespace {

json::value parsed(const std::string &text)
{
	return json::parse(text);
}

// Everything works but writing: a process that ends before its marker.
class NoWrites final : public Files {
public:
	Result<std::string> read(const std::string &path) override
	{
		return files_.read(path);
	}
	Result<> write_synced(const std::string &path, std::string_view) override
	{
		return std::unexpected(system_error("write", path, 28));
	}
	Result<> rename(const std::string &from, const std::string &to) override
	{
		return files_.rename(from, to);
	}
	Result<> remove(const std::string &path) override
	{
		return files_.remove(path);
	}
	Result<> sync_directory(const std::string &path) override
	{
		return files_.sync_directory(path);
	}

private:
	SystemFiles files_;
};

} // namespace

TEST_CASE("a directory becomes records, and the report counts them")
{
	const OldNode old;
	const auto before = old.contents();
	NewNode node(old);
	const Report report = node.must_take_over();
	CHECK(to_json(report) ==
	      R"({"migrated":true,"skipped_reason":null,"policies_seeded":1,"service_accounts_seeded":2,)"
	      R"("tokens_seeded":2,"integrations_seeded":1,"sso_providers_seeded":1,"api_keyset_source":"local",)"
	      R"("http_ca_seeded":true,"intercept_ca_seeded":true})");
	REQUIRE(report.warnings.size() == 2); // urlhaus was switched off.
	CHECK(report.warnings[1].find("neuwerkctl feed add spamhaus_drop --url https://") !=
	      std::string::npos);
	CHECK(old.contents() == before);
	CHECK(node.get("policy/state") == R"({"default_policy":"deny","source_groups":[]})");
	CHECK(node.get("http/ca/cert") == before.at(old.path("http-tls/ca.crt")));
	CHECK(crypto::unseal(node.sealing, node.get("http/ca/envelope")) ==
	      before.at(old.path("http-tls/ca.key")));
	CHECK(node.get("settings/performance_mode/enabled") == "0");
	CHECK(parsed(node.get("settings/threat_intel/config")).at("alert_threshold") == "low");
	CHECK(parsed(node.get("settings/threat_intel/silences")).at("items").at(0).at("id") == "s1");
	const json::value marker = parsed(SystemFiles().read(node.order.marker_path).value());
	CHECK(marker.at("version") == "local-seed-v1");
	CHECK(marker.at("timestamp") == "2027-01-15T08:00:00Z");
	CHECK(marker.at("node_id").as_string() == node.order.node_id);
	CHECK(json::serialize(marker.at("report")) == to_json(report));
}

TEST_CASE("secrets are opened with the old keys and sealed with the new one")
{
	const OldNode old;
	NewNode node(old);
	node.must_take_over();
	const json::value integration = parsed(node.get(text("integrations/item/", cluster_one)));
	CHECK(crypto::unseal(node.sealing, integration.at("token_envelope").as_string()) == "k8s-token-1");
	const json::value provider = parsed(node.get(text("auth/sso/providers/item/", corporate)));
	CHECK(crypto::unseal(node.sealing, provider.at("client_secret_envelope").as_string()) ==
	      "sso-secret-1");
}

TEST_CASE("whoever had a token still has access, and what was revoked or disabled stays so")
{
	const OldNode old;
	NewNode node(old);
	node.must_take_over();
	const auto identity =
		identity::Identity::open(*node.store, node.sealing, [&] { return node.order.now_ms; });
	REQUIRE(identity);
	const auto subject = (*identity)->authenticate({"Bearer " + old.jwt, std::nullopt});
	REQUIRE_MESSAGE(subject, (subject ? "" : subject.error().what));
	CHECK(subject->is_admin());
	const auto accounts = (*identity)->accounts();
	REQUIRE(accounts->size() == 2);
	CHECK(accounts->at(0).id == viewer); // the older one, which no index named
	CHECK_FALSE(accounts->at(0).enabled);
	CHECK(accounts->at(0).role == identity::Role::readonly);
	const auto tokens = (*identity)->tokens(deploy);
	REQUIRE(tokens->size() == 2);
	CHECK(tokens->at(0).last_used_at);
	CHECK(tokens->at(1).revoked_at == "2025-03-01T00:00:00Z");
	CHECK(tokens->at(1).expires_at == "2035-01-01T00:00:00Z");
}

TEST_CASE("it is done once: the next start finds the marker and writes nothing")
{
	const OldNode old;
	NewNode node(old);
	node.must_take_over();
	node.put("policy/state", "{}");
	const auto index = node.store->applied_index();
	const Report again = node.must_take_over();
	CHECK_FALSE(again.migrated);
	CHECK(again.skipped_reason == "migration marker present");
	CHECK(node.store->applied_index() == index);
}

TEST_CASE("a start that ended before its marker is finished by the next one, which copies nothing again")
{
	const OldNode old;
	NewNode node(old);
	NoWrites no_writes;
	node.broken_files = &no_writes;
	CHECK(node.refusal().find("No space left") != std::string::npos);
	CHECK_FALSE(node.has_marker());
	node.store.reopen();
	node.put("policy/state", "{}");
	node.broken_files = nullptr;
	CHECK(node.must_take_over().service_accounts_seeded == 2);
	CHECK(node.has_marker());
	CHECK(node.get("policy/state") == "{}");
}

TEST_CASE("more records than one transaction holds are several, and one that was cut off goes on")
{
	const OldNode old;
	constexpr std::size_t count = state::operations_limit + 100;
	for (std::size_t i = 0; i < count; i++)
		old.write_token(text("token-", i), R"("status":"revoked")");
	NewNode node(old);
	std::vector<std::string> progress;
	const auto watch = node.store->watch("migration/", [&](const std::vector<state::Change> &changes) {
		for (const state::Change &change : changes)
			progress.push_back(change.value.value_or("gone"));
	});
	SUBCASE("uninterrupted")
	{
		CHECK(node.must_take_over().tokens_seeded == count + 2);
		REQUIRE(progress.size() == 2);
		CHECK(progress[0] == "{}");
		CHECK(progress[1].find("\"report\"") != std::string::npos);
	}
	SUBCASE("after the first part")
	{
		node.put(text("auth/service-accounts/item/", deploy), "half");
		node.put("migration/local-seed-v1", "{}");
		CHECK(node.must_take_over().tokens_seeded == count + 2);
		CHECK(parsed(node.get(text("auth/service-accounts/item/", deploy))).at("name") == "deploy");
	}
	CHECK(node.store->list("auth/service-accounts/tokens/item/")->size() == count + 2);
}

TEST_CASE(
	"records of the cluster are in the way, unless it is forced; then none but the directory's are left")
{
	const OldNode old;
	for (const char *key : {"policy/state", "auth/service-accounts/item/x", "http/ca/cert",
				"settings/tls_intercept/ca_cert_pem"}) {
		CAPTURE(key);
		NewNode node(old);
		node.put(key, "{}");
		const std::string refusal = node.refusal();
		CHECK(refusal.starts_with("cluster.migrate_from_local: the cluster has "));
		CHECK(refusal.find("cluster.migrate_force: true") != std::string::npos);
		CHECK_FALSE(node.has_marker());
		CHECK(node.get("auth/api_keys") == "");
	}
	NewNode node(old);
	node.put("policy/state", "{}");
	node.put("auth/service-accounts/item/x", "{}");
	node.order.force = true;
	node.order.verify = true;
	CHECK(node.must_take_over().migrated);
	CHECK(node.get("policy/state").starts_with("{\"default_policy\""));
	CHECK(node.get("auth/service-accounts/item/x") == "");
}

TEST_CASE("force is obeyed once: a key that somebody forgot undoes no later change")
{
	const OldNode old;
	NewNode node(old);
	node.must_take_over();
	node.put("policy/state", "{}");
	node.order.force = true;
	CHECK(node.must_take_over().migrated);
	node.put("policy/state", "{}");
	const Report third = node.must_take_over();
	CHECK(third.skipped_reason.value_or("").find("remove cluster.migrate_force") != std::string::npos);
	CHECK(node.get("policy/state") == "{}");
}

TEST_CASE("a forced one that ended before its marker undoes nothing that came after it")
{
	const OldNode old;
	NewNode node(old);
	node.order.force = true;
	node.must_take_over();
	// As if the start had ended just before its marker.
	std::filesystem::rename(node.order.marker_path, node.order.marker_path + ".forcing");
	node.put("policy/state", "{}");
	node.order.now_ms += 1000;
	CHECK(node.must_take_over().migrated);
	CHECK(node.has_marker());
	CHECK(node.get("policy/state") == "{}");
	// An operator removes the marker to force it again.
	std::filesystem::remove(node.order.marker_path);
	CHECK(node.must_take_over().migrated);
	CHECK(node.get("policy/state") != "{}");
}

TEST_CASE("a node's own records need no migration, and their count is reported")
{
	const OldNode old;
	NewNode node(old);
	node.order.source.state = node.order.source.tls = "/nowhere";
	CHECK(node.must_take_over().skipped_reason ==
	      "nothing to do: there is no data of an earlier implementation in /nowhere");
	CHECK_FALSE(node.has_marker()); // the right directory may come later
	node.put("policy/state", "{}");
	node.put("auth/service-accounts/item/x", "{}");
	const Report own = node.must_take_over();
	CHECK_FALSE(own.migrated);
	CHECK(own.skipped_reason.value_or("").starts_with("nothing to do: the records of this node itself"));
	CHECK(own.policies_seeded == 1);
	CHECK(own.service_accounts_seeded == 1);
	CHECK(node.must_take_over().skipped_reason == "migration marker present");
}

TEST_CASE("an appliance that stands alone takes over what it finds at its first start, and never later")
{
	const OldNode old;
	old.remove("http-tls/ca.key"); // it goes on with the certificate that it has
	NewNode first(old);
	first.order.in_cluster = false;
	const Report report = first.must_take_over();
	CHECK(report.migrated);
	CHECK_FALSE(report.http_ca_seeded);

	NewNode later(old);
	later.order.in_cluster = false;
	later.put("auth/api_keys", "its own");
	CHECK(later.must_take_over().skipped_reason == "this node has signing keys of its own");
	CHECK(later.get("auth/api_keys") == "its own");

	later.order.source.state = later.order.source.tls = "/nowhere";
	const Report nothing = later.must_take_over();
	CHECK_FALSE(nothing.migrated);
	CHECK_FALSE(nothing.skipped_reason);
}
