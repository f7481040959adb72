// Merges real stores, for the records that need more than "the later write wins".
#include "controller/modes/leaderless/store/versioned_store.h"

#include "store/records/integration_record.h"
#include "base/json_fields.h"
#include "base/text.h"
#include "controller/modes/leaderless/store/test_member.h"
#include "store/identity/keyset.h"
#include "store/records/records.h"

#include <doctest/doctest.h>

namespace neuwerk::leaderless {

namespace {

struct TwoStores {
	void exchange()
	{
		a.fetch_from(b);
		b.fetch_from(a);
		CHECK(a.versions.replica().digest() == b.versions.replica().digest());
	}
	std::int64_t clock_ms = 1'000'000;
	TestMember a{clock_ms}, b{clock_ms};
};

} // namespace

TEST_CASE_FIXTURE(TwoStores, "a refused write leaves neither a record nor a version")
{
	const auto written =
		a.versions.write({{state::require("secrets/x", 7), state::put("secrets/x", "1")}, ""});
	CHECK(written.error().kind == ErrorKind::conflict);
	CHECK(a.versions.replica().table().empty());
	CHECK(a.store->list("")->empty());
}

TEST_CASE_FIXTURE(TwoStores, "the versions of a large write do not count against its limit of operations")
{
	state::Write write;
	for (std::size_t i = 0; i < state::operations_limit / 2; i++)
		write.operations.push_back(
			state::put(text(records::key::tokens, i), R"({"status":"revoked"})"));
	CHECK(a.versions.write(write));
}

TEST_CASE_FIXTURE(TwoStores, "secrets open with the key of each member")
{
	const std::string provider = text(records::key::sso_providers, "1"),
			  sealed = crypto::seal(a.sealing, "s");
	a.put("secrets/x", sealed);
	a.put(provider, boost::json::serialize(
				boost::json::object{{"client_secret_envelope", sealed}, {"name", sealed}}));
	exchange();
	const auto fields = boost::json::parse(b.get(provider));
	CHECK(crypto::unseal(b.sealing, b.get("secrets/x")) == "s");
	CHECK(crypto::unseal(b.sealing, fields.at("client_secret_envelope").as_string()) == "s");
	CHECK(std::string(fields.at("name").as_string()) == sealed);
}

TEST_CASE_FIXTURE(TwoStores, "concurrent rotations keep both keys, and a retired key stays retired")
{
	const auto rotate = [](TestMember &member, const std::string &retired) {
		auto keys = identity::parse_keyset(member.get(records::key::signing_keys))
				    .value_or(identity::KeySet());
		REQUIRE(identity::rotate_to(keys,
					    identity::create_key(member.sealing, "2026-01-01T00:00:00Z")));
		CHECK(identity::retire(keys, retired).has_value() != retired.empty());
		member.put(records::key::signing_keys, to_json(keys));
		return keys.active_kid;
	};
	const std::string first = rotate(a, "");
	exchange();
	const std::string second = rotate(a, first), third = rotate(b, "");
	exchange();
	for (const TestMember *member : {&a, &b}) {
		const auto keys = identity::parse_keyset(member->get(records::key::signing_keys)).value();
		REQUIRE(keys.keys.size() == 3);
		CHECK(keys.active_kid == third);
		CHECK(keys.find(first)->retired);
		CHECK(crypto::unseal(member->sealing, keys.find(second)->sealed_private));
	}
}

TEST_CASE_FIXTURE(TwoStores, "a new threat silence does not bring back one that was deleted elsewhere")
{
	a.put(records::key::threat_silences, R"({"items":[{"id":"1"}]})");
	exchange();
	a.put(records::key::threat_silences, R"({"items":[]})");
	b.put(records::key::threat_silences, R"({"items":[{"id":"1"},{"id":"2"}]})");
	exchange();
	CHECK(b.get(records::key::threat_silences) == R"({"items":[{"id":"2"}]})");
}

TEST_CASE_FIXTURE(TwoStores, "a later revocation does not shorten a concurrent one")
{
	a.put("auth/revoked/user/u", R"({"since_ms":1})");
	b.put("auth/revoked/user/u", R"({"since_ms":2,"until_ms":3})");
	exchange();
	CHECK(b.get("auth/revoked/user/u") == R"({"since_ms":2})");
}

TEST_CASE_FIXTURE(TwoStores, "of two integrations with one name the later one remains")
{
	a.put(records::integration_key("1"), R"({"name":"prod"})");
	b.put(records::integration_key("2"), R"({"name":"Prod"})");
	exchange();
	CHECK(a.get(records::integration_key("1")) == "absent");
	CHECK(a.get(records::integration_name_key("prod")) == "2");
}

TEST_CASE_FIXTURE(TwoStores, "records of a newer release are shared, and those of a Raft cluster are not")
{
	a.put("newer/record", "1");
	a.put(records::key::cluster_id, "1");
	exchange();
	REQUIRE(b.versions.import_unversioned(false));
	CHECK(b.versions.replica().digest() == a.versions.replica().digest());
	CHECK(b.get("newer/record") == "1");
	CHECK(b.get(records::key::cluster_id) == "absent");
}

TEST_CASE_FIXTURE(TwoStores, "changes that an older release made are imported")
{
	a.put("secrets/deleted", "1");
	exchange();
	REQUIRE(a.store->write({{state::erase("secrets/deleted"), state::put("secrets/added", "2")}, ""}));
	REQUIRE(a.versions.import_unversioned(false));
	exchange();
	CHECK(b.get("secrets/deleted") == "absent");
	CHECK(b.get("secrets/added") == "2");
}

} // namespace neuwerk::leaderless
