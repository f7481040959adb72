// Tests the rotation of a standalone node's root key, with crashes and with writes that overlap it.
#include "controller/modes/raft/root_key_rotation.h"

#include "base/temporary_directory.h"
#include "base/text.h"
#include "store/records/records.h"
#include "store/records/secret_record.h"
#include "store/state/temporary_store.h"

#include <boost/json.hpp>
#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

struct StandaloneNode {
	TemporaryDirectory directory;
	SystemFiles files;
	state::TemporaryStore store;
	const std::string path = directory / "secret.key";
	const crypto::SealingKey first = crypto::load_or_create_sealing_key(path).value();
	std::optional<RootKeys> keys;

	StandaloneNode()
	{
		restart();
	}
	[[nodiscard]] crypto::SealingKey on_disk() const
	{
		return crypto::load_or_create_sealing_key(path).value();
	}
	void restart()
	{
		keys.emplace(RootKeys::Dependencies{*store, files, path, on_disk()});
	}
	void put(const std::string &key, const std::string &value) const
	{
		REQUIRE(store->write({{state::put(key, value)}, "test"}));
	}
	[[nodiscard]] state::Record get(const std::string &key) const
	{
		return store->get(key).value().value();
	}
	std::size_t rotate()
	{
		return rotate_root_key(*store, *keys, std::nullopt, "test").value().resealed_count;
	}
};

} // namespace

TEST_CASE_FIXTURE(StandaloneNode, "only the new key opens the secrets, wherever a record has them")
{
	const auto sealed = [&](const char *secret) { return crypto::seal(first, secret); };
	put("secrets/a", sealed("whole"));
	put("auth/sso/providers/item/b",
	    boost::json::serialize(boost::json::object{{"x_envelope", sealed("string")}}));
	put(std::string(records::key::signing_keys),
	    text(R"({"keys":[{"private_key":)", sealed("nested"), "}]}"));
	put("clients/label/10.0.0.2", "ciphertext");
	const std::int64_t written_ms = get("secrets/a").changed_ms;

	CHECK(rotate() == 3);
	CHECK(rotate() == 3);
	const auto field = [&](const std::string &key, const char *pointer) {
		return boost::json::parse(get(key).value).at_pointer(pointer);
	};
	const std::pair<std::string, const char *> expected[] = {
		{get("secrets/a").value, "whole"},
		{field("auth/sso/providers/item/b", "/x_envelope").as_string().c_str(), "string"},
		{boost::json::serialize(
			 field(std::string(records::key::signing_keys), "/keys/0/private_key")),
		 "nested"}};
	for (const auto &[envelope, secret] : expected) {
		CHECK(crypto::unseal(on_disk(), envelope).value_or("") == secret);
		CHECK_FALSE(crypto::unseal(first, envelope));
	}
	CHECK_FALSE(crypto::unseal(first, get(std::string(records::key::former_root_keys)).value));
	CHECK(records::written_ms(get("secrets/a").value, 0) == written_ms);
	CHECK(get("clients/label/10.0.0.2").revision == 1);
	CHECK_FALSE(files.read(path + ".next"));
}

TEST_CASE_FIXTURE(StandaloneNode, "a secret that is sealed before a rotation and stored after it is not lost")
{
	const std::string late = crypto::seal(keys->sealing(), "late");
	rotate();
	put("secrets/late", late);
	restart();
	CHECK(crypto::unseal(keys->sealing(), late).value_or("") == "late");
	CHECK(rotate() == 1);
}

TEST_CASE_FIXTURE(StandaloneNode,
		  "a crash before the commit keeps the key, and one after it keeps the new key")
{
	const std::string abandoned = keys->prepare_next().value();
	CHECK(keys->prepare_next() == abandoned);
	restart();
	CHECK(keys->sealing().secrets() == std::vector{first.secret});

	const std::string next = keys->prepare_next().value();
	CHECK(next != abandoned);
	put(std::string(records::key::former_root_keys), keys->record_of({first.secret}, next));
	restart();
	CHECK(keys->sealing().secrets() == std::vector{next, first.secret});
	CHECK(on_disk().secret == next);
}

TEST_CASE_FIXTURE(StandaloneNode,
		  "a leaderless node's versions stay equal to its records, in any number of batches")
{
	constexpr std::size_t count = 200;
	std::vector<state::Operation> operations;
	for (std::size_t i = 0; i < count; i++) {
		const std::string envelope = crypto::seal(first, text(i));
		operations.push_back(state::put(text("secrets/", i), envelope));
		operations.push_back(
			state::put(text(records::key::leaderless_contents, i, "/secrets/", i), envelope));
	}
	REQUIRE(store->write({operations, "test"}));
	CHECK(rotate() == count);
	const crypto::SealingKey current = on_disk();
	for (std::size_t i = 0; i < count; i++) {
		const std::string envelope = get(text("secrets/", i)).value;
		REQUIRE(crypto::unseal(current, envelope).value_or("") == text(i));
		REQUIRE(get(text(records::key::leaderless_contents, i, "/secrets/", i)).value == envelope);
	}
}

TEST_CASE_FIXTURE(StandaloneNode, "the former keys are limited, and the first one stays")
{
	for (std::size_t count = 0; count < RootKeys::former_limit_count + 2; count++)
		rotate();
	const std::vector<std::string> secrets = keys->sealing().secrets();
	CHECK(secrets.size() == RootKeys::former_limit_count + 1);
	CHECK(secrets.back() == first.secret);
}

TEST_CASE_FIXTURE(StandaloneNode, "a member that is not upgraded prevents a rotation")
{
	store->intercept([](const state::Write &, const consensus::Done &) {});
	store->commit({{state::put(text(records::key::leaderless_members, "old"), R"({"feature_level":10})")},
		       "test"},
		      [](const auto &) {});
	while (!store->get(text(records::key::leaderless_members, "old")).value())
		REQUIRE(store->read_barrier());
	const auto refused = rotate_root_key(*store, *keys, std::nullopt, "test");
	CHECK(refused.error().what.ends_with("upgrade the remaining members first"));
	CHECK(on_disk().secret == first.secret);
}

TEST_CASE_FIXTURE(StandaloneNode, "format 1 of the former keys opens")
{
	const std::string former(32, 'f');
	put(std::string(records::key::former_root_keys),
	    crypto::seal(first, "neuwerk former root keys 1\n" + former));
	CHECK(keys->sealing().secrets() == std::vector{first.secret, former});
}
