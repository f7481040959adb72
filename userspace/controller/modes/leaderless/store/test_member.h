// Gives tests a leaderless member that has a real store, and fetches from others without a network.
#pragma once

#include "controller/modes/leaderless/store/versioned_store.h"
#include "store/state/temporary_store.h"

#include <doctest/doctest.h>

namespace neuwerk::leaderless {

struct TestMember final : Host {
	explicit TestMember(std::int64_t &shared_ms) : clock_ms(shared_ms)
	{
		REQUIRE(versions.load());
	}
	[[nodiscard]] Instant now() const override
	{
		return {};
	}
	[[nodiscard]] std::int64_t now_ms() const override
	{
		return clock_ms++;
	}
	[[nodiscard]] Id random_id() override
	{
		return hash_of(crypto::random_uuid());
	}
	void send(Id, std::string) override {}

	void put(std::string_view key, const std::string &value)
	{
		REQUIRE(versions.write({{state::put(std::string(key), value)}, "test"}));
	}
	[[nodiscard]] std::string get(std::string_view key) const
	{
		return store->get(key).value().value_or(state::Record{.value = "absent"}).value;
	}
	void fetch_from(TestMember &other)
	{
		for (const auto &[name, all] : other.versions.replica().table())
			for (const Version &version : all) {
				Content content = other.versions.read(version.id).value();
				other.versions.prepare_to_send(content);
				versions.prepare_to_store(content);
				REQUIRE(versions.replica().merge({{version, content}}));
			}
	}

	std::int64_t &clock_ms;
	state::TemporaryStore store;
	crypto::SealingKey sealing{"local-v1", crypto::random_bytes(32)};
	VersionedStore versions{*store, sealing, *this};
};

} // namespace neuwerk::leaderless
