// Tests that a data plane gets the lists of its parent, and nothing that the cluster has not signed.
#include "base/compression.h"
#include "base/text.h"
#include "base/crypto/crypto.h"
#include "cluster/distribution/list_pusher.h"
#include "cluster/distribution/list_receiver.h"
#include "policy/sets/lists/test_lists.h"

#include <doctest/doctest.h>

namespace neuwerk::distribution {

namespace {

sets::SharedList numbered_names(int first, int end)
{
	std::vector<std::string> lines;
	for (int number = first; number < end; number++)
		lines.push_back(text('h', number, ".example"));
	return sets::list_of(lines);
}

struct ListLink {
	ListLink()
	{
		v1::Connect connect;
		receiver.describe(connect);
		pusher.add(1, connect, [this](const Frame &frame) {
			v1::ControlMessage message;
			REQUIRE(message.ParseFromString(*frame));
			sent.push_back(message.lists());
		});
	}
	void offer(sets::Lists lists, std::int64_t now_ms = 1000)
	{
		pusher.offer(sign_lists(sets::ListKind::feed, std::move(lists), now_ms, key.private_pkcs8)
				     .value());
	}
	Result<SignedLists> deliver(bool is_from_control_plane = true)
	{
		auto taken = receiver.take(sent.back(), key.public_key, is_from_control_plane);
		pusher.take_report(1, receiver.report(sent.back().kind(), !taken));
		pusher.tick();
		return taken;
	}

	const crypto::SigningKey key = crypto::generate_signing_key();
	ManualClock clock;
	ListPusher pusher{clock};
	std::vector<v1::ListsUpdate> sent;
	sets::Lists held;
	ListReceiver receiver{
		{[this](sets::ListKind kind) { return kind == sets::ListKind::feed ? held : sets::Lists(); },
		 [this](const SignedLists &next) { held = next.lists; }}};
};

} // namespace

TEST_CASE_FIXTURE(ListLink, "a change of one entry travels as one part, and a slow node skips versions")
{
	offer({{"big", numbered_names(0, 5000)}, {"gone", numbered_names(0, 1)}});
	offer({{"big", numbered_names(0, 6000)}});
	const sets::Lists last{{"big", numbered_names(0, 5001)}};
	offer(last);
	REQUIRE(sent.size() == 1);
	REQUIRE(deliver());
	REQUIRE(sent.size() == 2);
	CHECK(sent.back().lists(0).is_erased());
	CHECK(sent.back().lists(1).parts_size() == 1);
	REQUIRE(deliver());
	CHECK(sets::digest_of(held) == sets::digest_of(last));
	CHECK(sent.size() == 2);
}

TEST_CASE_FIXTURE(ListLink, "altered lists are refused, and are sent again after a pause")
{
	offer({{"one", numbered_names(0, 1)}});
	v1::ListsUpdate &update = sent.back();
	SUBCASE("content")
	{
		update.mutable_lists(0)->mutable_parts(0)->set_zstd(
			zstd::compress("other.example\n", zstd::Level::fast));
	}
	SUBCASE("signature")
	{
		update.mutable_signature()->front() ^= 1;
	}
	SUBCASE("index")
	{
		update.mutable_lists(0)->mutable_parts(0)->set_index(sets::part_count);
	}
	CHECK(deliver().error().kind == ErrorKind::corrupt);
	CHECK(held.empty());
	CHECK(sent.size() == 1);
	clock.advance(ListPusher::retry_period);
	pusher.tick();
	CHECK(deliver());
}

TEST_CASE("a recorded update of format 1 is accepted")
{
	constexpr std::string_view public_key = "e6XQT0f08bjN+5ZeTfGzQ+KH9tpMnCm+0+Meh4NZ84o=";
	constexpr std::string_view recorded =
		"CiUSIFROo1nPZRecNTV633aUCc7WQ7LrA2MlAJS8Yc3/ZW5dGOgHEkAM5I8hyvt1WB/ADC2w23IDHypCylIr"
		"fF+Ngln7yJpZwUzIH9q421+pxkMgCZ7hNXhW96SJbL2lGLUu3tRHC+wDIjkKA29uZRIYCCESFCi1L/0gC1kA"
		"AGgxLmV4YW1wbGUKEhgIaRIUKLUv/SALWQAAaDAuZXhhbXBsZQo=";
	v1::ListsUpdate update;
	REQUIRE(update.ParseFromString(crypto::from_base64(recorded).value()));
	const auto taken = apply_update(update, {}, crypto::from_base64(public_key).value());
	REQUIRE(taken);
	CHECK(taken->lists.at("one")->find("h1.example").size() == 1);
}

TEST_CASE_FIXTURE(ListLink, "only a control plane may go back to older lists")
{
	offer({{"one", numbered_names(0, 2)}}, 2000);
	REQUIRE(deliver(false));
	offer({{"one", numbered_names(0, 1)}}, 1000);
	CHECK_FALSE(deliver(false));
	CHECK(deliver(true));
}

} // namespace neuwerk::distribution
