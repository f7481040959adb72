// Tests which records count as a user's, and how an error summarises them.
#include "controller/recovery/own_records.h"

#include "base/text.h"
#include "base/crypto/crypto.h"
#include "controller/policy/policy_records.h"
#include "store/identity/identity.h"
#include "store/state/temporary_store.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

std::string made_in(const state::TemporaryStore &store)
{
	const auto own = read_own_records(*store);
	REQUIRE(own);
	return own->made;
}

void put(state::TemporaryStore &store, std::string key, std::string value = "{}")
{
	REQUIRE(store->write({{state::put(std::move(key), std::move(value))}, "test"}));
}

} // namespace

TEST_CASE("an unused appliance has no user records")
{
	state::TemporaryStore store;
	CHECK(made_in(store).empty());
	const crypto::SealingKey sealing{.kid = "k", .secret = std::string(32, 's')};
	REQUIRE(identity::Identity::open(*store, sealing, [] { return 1'700'000'000'000; }));
	put(store, "http/ca/cert");
	put(store, "http/ca/envelope");
	REQUIRE(!store->list("")->empty());
	CHECK(made_in(store).empty());
}

TEST_CASE("user records are counted by kind, and unknown records count too")
{
	state::TemporaryStore store;
	put(store, "policy/version", "12");
	put(store, "policy/history/00000000000000000012");
	CHECK(made_in(store) == "a policy of revision 12");
	for (const char *account : {"a", "b", "c"})
		put(store, text("auth/service-accounts/item/", account));
	put(store, "auth/service-accounts/tokens/item/t");
	put(store, "auth/service-accounts/tokens/used/t");
	put(store, "settings/performance_mode/enabled", "0");
	put(store, "a/later/version");
	CHECK(made_in(store) == "a policy of revision 12, 3 accounts, 1 token, 1 setting, 1 other record");
}

TEST_CASE("changed signing keys count as user records")
{
	state::TemporaryStore store;
	put(store, "auth/api_keys");
	CHECK(made_in(store).empty());
	put(store, "auth/api_keys");
	CHECK(made_in(store) == "signing keys that were changed");
}

TEST_CASE("a closed store is inspected without changing it")
{
	state::TemporaryStore store;
	put(store, "cluster/id", "of-one");
	put(store, "cluster/epoch", "1800000000");
	store.close();
	const auto own = inspect_own_records({.directory = store.directory(), .synced = false});
	REQUIRE(own);
	REQUIRE(*own);
	CHECK((*own)->cluster_id == "of-one");
	CHECK((*own)->epoch == 1'800'000'000);
	CHECK((*own)->made.empty());
	CHECK_FALSE(*inspect_own_records({.directory = store.directory() + "/none"}));
	store.reopen();
}
