// The records of a lost cluster begin its next epoch: who is in, who is out, and what still opens.
#include "cluster/raft/new_epoch.h"

#include "base/text.h"
#include "cluster/pki/node_records.h"
#include "cluster/pki/revocations.h"
#include "cluster/pki/test_files.h"
#include "base/crypto/crypto.h"
#include "base/crypto/pki.h"

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

constexpr std::int64_t now_ms = 1'800'000'000'000;

BootstrapToken token_of(std::string kid)
{
	return {std::move(kid), std::string(32, 't'), std::nullopt, std::nullopt, {}, std::nullopt};
}

// A copy of the records of two voters and a data plane.
struct Lost {
	const TestDirectory directory;
	const BootstrapTokens tokens{{token_of("k1")}, {}};
	const Founder first{.node_id = crypto::random_uuid(),
			    .incarnation = 1,
			    .instance_id = crypto::random_uuid(),
			    .endpoint = "192.0.2.1:9600",
			    .key_pem = crypto::generate_private_key(crypto::KeyType::p256)};
	std::optional<Founding> founding;
	NodeRecord second, plane;

	Lost()
	{
		auto founded = found_cluster(first, tokens, now_ms);
		REQUIRE(founded);
		founding.emplace(std::move(*founded));
		const auto store = open(directory / "store");
		REQUIRE(store->write({founding->operations, "test"}));
		REQUIRE(store->write(
			{put_sealed(founding->root, "settings/secret", 0, "open sesame"), "test"}));
		second = add(*store, 22, Role::voter);
		plane = add(*store, 33, Role::data_plane);
		REQUIRE(store->write({{state::put(std::string(key::plan), "{}")}, "test"}));
		REQUIRE(make_private_directory(directory / "copy"));
		REQUIRE(store->backup_to(directory / "copy/state.db"));
	}

	[[nodiscard]] static state::Options options(std::string path)
	{
		state::Options options{.directory = std::move(path)};
		options.synced = false;
		options.limits.free_bytes_min = 0;
		return options;
	}
	[[nodiscard]] static std::unique_ptr<state::Store> open(const std::string &path,
								std::uint64_t node = 0)
	{
		state::Options how = options(path);
		how.node = node;
		how.bootstrap = node == 0;
		auto store = state::Store::open(how);
		REQUIRE_MESSAGE(store, (store ? "" : store.error().what));
		return std::move(*store);
	}
	[[nodiscard]] NodeRecord add(state::Store &store, std::uint64_t raft_id, Role role) const
	{
		NodeRecord node = *node_record_of(**store.get(node_key(first.node_id)));
		node.node_id = crypto::random_uuid();
		node.raft_id = raft_id;
		node.role = role;
		node.serial = text(raft_id);
		REQUIRE(store.write({{state::put(node_key(node.node_id), to_json(node)),
				      state::put(text(key::node_root_keys, node.node_id), "{}")},
				     "test"}));
		return node;
	}
	[[nodiscard]] Result<NewEpoch> begin(const Founder &founder) const
	{
		return begin_epoch(options(directory / "copy"), founder, tokens, now_ms);
	}
};

Founder newcomer(const Lost &lost)
{
	return {.node_id = crypto::random_uuid(),
		.incarnation = 5,
		.instance_id = crypto::random_uuid(),
		.endpoint = "192.0.2.9:9600",
		.key_pem = crypto::generate_private_key(crypto::KeyType::p256),
		.root_key = lost.founding->root};
}

} // namespace

TEST_CASE("another machine is the only voter of the next epoch; who voted before is out, secrets stay")
{
	const Lost lost;
	const Founder founder = newcomer(lost);
	const auto epoch = lost.begin(founder);
	REQUIRE_MESSAGE(epoch, (epoch ? "" : epoch.error().what));
	CHECK(epoch->epoch == now_ms / 1000);
	CHECK(epoch->cluster_id == lost.founding->cluster_id);
	CHECK(epoch->tls.ca_pem == lost.founding->tls.ca_pem);
	const auto enrolled = check_enrolled(epoch->tls, founder.node_id, founder.incarnation, now_ms / 1000);
	REQUIRE(enrolled);
	CHECK(enrolled->raft_id == epoch->raft_id);
	CHECK(subject_of(epoch->tls.certificate_pem)->epoch == epoch->epoch);

	const auto store = Lost::open(lost.directory / "copy", epoch->raft_id); // as an enrolled member does
	CHECK(store->status().role == consensus::Role::leader);
	CHECK(store->status().configuration.voters == std::vector{epoch->raft_id});
	const auto node = [&](const std::string &id) { return *node_record_of(**store->get(node_key(id))); };
	CHECK(node(founder.node_id).status == NodeStatus::active);
	CHECK(node(lost.first.node_id).status == NodeStatus::removed);
	CHECK(node(lost.second.node_id).status == NodeStatus::removed);
	CHECK(node(lost.plane.node_id).status == NodeStatus::active);
	CHECK(*store->get(retired_key(22)));
	CHECK(*store->get(text(key::revoked, "22")));
	CHECK_FALSE(*store->get(key::plan));
	const auto copies = store->list(key::node_root_keys);
	REQUIRE(copies);
	CHECK(copies->size() == 2); // the data plane's of this test, and the newcomer's
	const auto root = root_key_of_node(founder.node_id, founder.key_pem,
					   (*store->get(text(key::node_root_keys, founder.node_id)))->value);
	REQUIRE(root);
	CHECK(open_record(*root, **store->get("settings/secret")) == "open sesame");
}

TEST_CASE("a survivor opens its own copy of the root key, and its life before ends as that of the others")
{
	const Lost lost;
	Founder founder = lost.first;
	founder.incarnation = 2;
	const auto epoch = lost.begin(founder);
	REQUIRE_MESSAGE(epoch, (epoch ? "" : epoch.error().what));
	CHECK(epoch->raft_id != lost.founding->raft_id);
	const auto store = Lost::open(lost.directory / "copy", epoch->raft_id);
	const auto record = node_record_of(**store->get(node_key(founder.node_id)));
	CHECK(record->status == NodeStatus::active);
	CHECK(record->raft_id == epoch->raft_id);
	CHECK(*store->get(retired_key(lost.founding->raft_id)));
}

TEST_CASE("an epoch is later than the one before, whatever the clock says")
{
	const Lost lost;
	REQUIRE(lost.begin(newcomer(lost)));
	{
		const auto store = Lost::open(lost.directory / "copy");
		REQUIRE(make_private_directory(lost.directory / "second"));
		REQUIRE(store->backup_to(lost.directory / "second/state.db"));
	}
	const auto third =
		begin_epoch(Lost::options(lost.directory / "second"), newcomer(lost), lost.tokens, now_ms);
	REQUIRE(third);
	CHECK(third->epoch == now_ms / 1000 + 1);
}

TEST_CASE("another root key and the records of no cluster are refused")
{
	const Lost lost;
	const Founder founder{.node_id = crypto::random_uuid(),
			      .incarnation = 5,
			      .instance_id = crypto::random_uuid(),
			      .endpoint = "192.0.2.9:9600",
			      .key_pem = crypto::generate_private_key(crypto::KeyType::p256),
			      .root_key = RootKey::random()};
	CHECK(lost.begin(founder).error().kind == ErrorKind::corrupt);
	const auto alone = begin_epoch(Lost::options(lost.directory / "empty"), founder, lost.tokens, now_ms);
	REQUIRE_FALSE(alone);
	CHECK(alone.error().kind == ErrorKind::conflict);
}
