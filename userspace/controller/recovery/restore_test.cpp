// Tests the backup of a running node and its restore on another host.
#include "controller/recovery/restore.h"

#include "base/temporary_directory.h"
#include "base/text.h"
#include "cluster/pki/cluster_ca.h"
#include "cluster/pki/node_records.h"
#include "base/crypto/pki.h"
#include "controller/recovery/backup.h"
#include "controller/recovery/dying_files_fixture.h"
#include "controller/recovery/offline.h"
#include "controller/recovery/replacement.h"
#include "store/identity/identity.h"
#include "store/records/records.h"
#include "store/state/copy.h"
#include "store/state/temporary_store.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <thread>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

constexpr std::int64_t now_ms = 1'800'000'000'000;

struct World {
	const TemporaryDirectory directory;
	SystemFiles files;
	const std::string archive = directory / "backup.tar", host = directory / "host";
	Backups backups{directory.path(), 0};
	state::TemporaryStore store;
	const cluster::RootKey root = cluster::RootKey::random();
	const std::string node_key = crypto::generate_private_key(crypto::KeyType::p256);
	std::string cluster_id; // empty: standalone

	World()
	{
		REQUIRE(add_bootstrap_token(files, host + "/bootstrap-token", "k1", now_ms));
		REQUIRE(store->write({cluster::put_sealed(root, "secret", 0, "open sesame"), "test"}));
	}
	[[nodiscard]] cluster::BootstrapTokens tokens()
	{
		return *cluster::load_bootstrap_tokens(files, host + "/bootstrap-token");
	}
	void found()
	{
		const auto founding = cluster::found_cluster({.node_id = crypto::random_uuid(),
							      .incarnation = 1,
							      .instance_id = crypto::random_uuid(),
							      .endpoint = "192.0.2.1:9600",
							      .key_pem = node_key,
							      .root_key = root},
							     tokens(), now_ms);
		REQUIRE(founding);
		REQUIRE(store->write({founding->operations, "test"}));
		cluster_id = founding->cluster_id;
	}
	[[nodiscard]] Result<Download> take()
	{
		RootKeyCopies copies;
		for (const auto &token : tokens().tokens)
			copies[token.kid] = cluster::root_key_for_token(root, token);
		return backups.take(*store, {.node_id = "n", .cluster_id = cluster_id}, root, copies, now_ms);
	}
	void back_up()
	{
		const auto download = take();
		REQUIRE_MESSAGE(download, (download ? "" : download.error().what));
		std::string bytes;
		while (!download->content->ended())
			bytes += download->content->take();
		CHECK(bytes.size() == download->bytes);
		std::ofstream(archive, std::ios::binary) << bytes;
	}
	[[nodiscard]] Config config(bool is_member) const
	{
		const auto read =
			parse_config(text("version: 1\nbootstrap: {data_interface: eth1}\n"
					  "storage: {free_space_min_mib: 16}\npaths: {state: ",
					  host, "}\n", is_member ? "cluster: {bind: 192.0.2.9:9600}\n" : ""));
		REQUIRE_MESSAGE(read, (read ? "" : read.error().what));
		return *read;
	}
	[[nodiscard]] Result<std::string> restore(bool is_member, Restoration wanted = {})
	{
		if (wanted.archive.empty())
			wanted.archive = archive;
		return daemon::restore(files, config(is_member), wanted, now_ms);
	}
	// Reads the secret from the host's store, and decrypts it with `key`.
	[[nodiscard]] std::string secret(const cluster::RootKey &key) const
	{
		const auto restored = state::Store::open({.directory = host + "/store"});
		REQUIRE_MESSAGE(restored, (restored ? "" : restored.error().what));
		return cluster::open_record(key, **(*restored)->get("secret")).value_or("closed");
	}
	[[nodiscard]] std::vector<std::string> names() const
	{
		std::vector<std::string> all;
		for (const auto &entry : std::filesystem::directory_iterator(host))
			all.push_back(entry.path().filename());
		std::ranges::sort(all);
		return all;
	}
};

} // namespace

TEST_CASE("a cluster is restored on new hardware with only the token file, in a new epoch")
{
	World world;
	world.found();
	world.back_up();
	const auto checked = world.restore(true, {.only_check = true});
	REQUIRE_MESSAGE(checked, (checked ? "" : checked.error().what));
	CHECK(checked->starts_with("the backup is intact, and the token file decrypts it: cluster " +
				   world.cluster_id));
	CHECK(world.names() == std::vector<std::string>{"bootstrap-token"});

	const auto restored = world.restore(true);
	REQUIRE_MESSAGE(restored, (restored ? "" : restored.error().what));
	CHECK(restored->contains("the only voter of epoch 1800000000 "));
	CHECK(restored->contains("cluster.join_seed 192.0.2.9:9601\n"));
	CHECK(world.names() == std::vector<std::string>{"bootstrap-token", "cluster", "node_id", "store"});
	const auto tls = cluster::load_tls(world.files, world.host + "/cluster/tls");
	REQUIRE(tls);
	REQUIRE(*tls);
	CHECK(cluster::subject_of((*tls)->certificate_pem)->epoch == now_ms / 1000);
	CHECK(world.secret(world.root) == "open sesame");
}

TEST_CASE("a standalone appliance is restored with its secret.key")
{
	World world;
	world.back_up();
	const auto restored = world.restore(false);
	REQUIRE_MESSAGE(restored, (restored ? "" : restored.error().what));
	const auto key = crypto::load_or_create_sealing_key(world.host + "/secret.key");
	REQUIRE(key);
	CHECK(world.secret(*cluster::RootKey::of(key->secret)) == "open sesame");
}

TEST_CASE("existing records are replaced only with --set-aside")
{
	World world;
	world.back_up();
	REQUIRE(world.restore(false));
	const auto before = world.names();
	const auto refused = world.restore(false);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::conflict);
	CHECK(refused.error().what.contains("/store: nothing was changed"));
	CHECK(world.names() == before);

	const std::string old = *world.files.read(world.host + "/secret.key");
	REQUIRE(world.restore(false, {.set_aside = true}));
	CHECK(world.names() == std::vector<std::string>{"bootstrap-token", "secret.key",
							"secret.key.before-restore-20270115T080000Z", "store",
							"store.before-restore-20270115T080000Z"});
	CHECK(world.files.read(world.host + "/secret.key.before-restore-20270115T080000Z") == old);
	CHECK(std::filesystem::exists(world.host + "/store.before-restore-20270115T080000Z/state.db"));
}

TEST_CASE("a restore on the same host keeps the later revocations, and a damaged store does not prevent it")
{
	for (const bool is_member : {false, true}) {
		World world;
		if (is_member)
			world.found();
		const auto identity_of = [](state::Store &store) {
			return identity::Identity::open(store, {"test", std::string(32, 'k')},
							[] { return now_ms; })
				.value();
		};
		const auto identity = identity_of(*world.store);
		state::Session session(*world.store, "test");
		const std::string retired = identity->mint({.sub = "alice"}).value(),
				  old_kid = identity->keys()->front().kid;
		REQUIRE(identity->rotate_key(session));
		const auto mint = [&] {
			const auto account =
				identity->create_account({"a", {}, identity::Role::admin}, session);
			return identity->mint_token(account->id, {}, session).value();
		};
		const identity::MintedToken kept = mint(), revoked = mint(), disabled = mint();
		world.back_up();

		const std::string event = text(records::key::revocations, "user/bob");
		REQUIRE(identity->retire_key(old_kid, session));
		REQUIRE(identity->revoke_token(revoked.meta.service_account_id, revoked.meta.id, session));
		REQUIRE(identity->disable_account(disabled.meta.service_account_id, session));
		REQUIRE(session.write({state::put(event, "{}"), state::put("later", "")}));
		REQUIRE(make_private_directory(world.host + "/store"));
		REQUIRE(world.store->backup_to(world.host + "/store/state.db"));
		REQUIRE(state::Store::open({.directory = world.host + "/store"}));
		CHECK(world.restore(is_member, {.set_aside = true})->contains("later revocations: 5\n"));
		REQUIRE(state::salvage(world.host + "/store", world.directory / "read"));
		const auto restored = state::Store::open({.directory = world.directory / "read"}).value();
		for (const std::string &token : {kept.token, revoked.token, disabled.token, retired})
			CHECK(identity_of(*restored)->check_token(token).has_value() ==
			      (token == kept.token));
		CHECK(restored->get(event).value());
		CHECK_FALSE(restored->get("later").value());

		std::ofstream(world.host + "/store/state.db") << std::string(8192, 'x');
		const auto again =
			daemon::restore(world.files, world.config(is_member),
					{.archive = world.archive, .set_aside = true}, now_ms + 1000);
		REQUIRE_MESSAGE(again, (again ? "" : again.error().what));
		CHECK(again->contains("warning: repeat the revocations"));
	}
}

TEST_CASE("an interrupted restore is not mistaken for a complete one")
{
	World world;
	world.back_up();
	REQUIRE(world.restore(false));
	CHECK(check_restored(world.config(false)));
	std::ofstream(world.host + "/restoring") << "";
	const auto part = check_restored(world.config(false));
	REQUIRE_FALSE(part);
	CHECK(part.error().kind == ErrorKind::corrupt);
	REQUIRE(world.restore(false, {.set_aside = true}));
	CHECK(check_restored(world.config(false)));
}

TEST_CASE("after a restore is interrupted at any step, the next start has a whole store and its key")
{
	World old, fresh;
	old.back_up();
	REQUIRE(old.restore(false));
	REQUIRE(fresh.store->write({{state::put("mark", "new")}, "test"}));
	fresh.back_up();
	const std::string before = old.directory / "before";
	std::filesystem::copy(old.host, before, std::filesystem::copy_options::recursive);
	int old_count = 0, new_count = 0;
	for (bool is_done = false; !is_done;) {
		std::filesystem::remove_all(old.host);
		std::filesystem::copy(before, old.host, std::filesystem::copy_options::recursive);
		std::filesystem::copy_file(fresh.host + "/bootstrap-token", old.host + "/bootstrap-token",
					   std::filesystem::copy_options::overwrite_existing);
		DyingFiles dying;
		dying.dead_from = old_count + new_count;
		CAPTURE(dying.dead_from);
		is_done = daemon::restore(dying, old.config(false),
					  {.archive = fresh.archive, .set_aside = true}, now_ms)
				  .has_value();
		REQUIRE(check_restored(old.config(false)));
		CHECK_FALSE(is_there(old.host + "/restoring"));
		const auto key = crypto::load_or_create_sealing_key(old.host + "/secret.key");
		REQUIRE(key);
		CHECK(old.secret(*cluster::RootKey::of(key->secret)) == "open sesame");
		(key->secret == old.root.bytes() ? old_count : new_count)++;
	}
	CHECK(old_count > 3);
	CHECK(new_count > 3);
}

TEST_CASE("a refused restore changes nothing")
{
	World world;
	world.found();
	world.back_up();
	const auto refuse = [&](bool is_member, std::string_view words) {
		const auto restored = world.restore(is_member);
		REQUIRE_FALSE(restored);
		CHECK_MESSAGE(restored.error().what.contains(words), restored.error().what);
		CHECK(world.names() == std::vector<std::string>{"bootstrap-token"});
	};
	refuse(false, "add the section `cluster`");
	const std::string path = world.host + "/bootstrap-token", good = *world.files.read(path);
	REQUIRE(world.files.remove(path));
	REQUIRE(add_bootstrap_token(world.files, path, "k1", now_ms));
	refuse(true, "it needs the secret of k1");
	REQUIRE(world.files.write_synced(path, good));
	std::fstream(world.archive, std::ios::in | std::ios::out | std::ios::binary).seekp(9'000).put('!');
	refuse(true, "state.db does not match its SHA-256");
	std::filesystem::resize_file(world.archive, 9'000);
	refuse(true, "the file is truncated");
}

TEST_CASE("on request, the last node of a lost cluster continues alone from its own records")
{
	World world;
	world.found();
	world.back_up();
	REQUIRE(world.restore(true)); // now it is a member with records
	std::int64_t at_ms = now_ms;
	const auto from_state = [&](const Restoration &wanted) {
		at_ms += 60'000;
		return daemon::restore(world.files, world.config(true), wanted, at_ms);
	};
	const auto checked = from_state({.only_check = true});
	REQUIRE_MESSAGE(checked, (checked ? "" : checked.error().what));
	CHECK(checked->starts_with("the last entry of this node is of term "));
	const auto before = world.names();
	const auto refused = from_state({});
	REQUIRE_FALSE(refused);
	CHECK(refused.error().what.contains("loses later writes"));
	CHECK(world.names() == before);
	const auto restored = from_state({.set_aside = true});
	REQUIRE_MESSAGE(restored, (restored ? "" : restored.error().what));
	CHECK(restored->contains("the only voter of epoch 1800000180 "));
	CHECK(world.secret(world.root) == "open sesame");

	// A restore that was interrupted before its last step, the certificate, can be repeated.
	REQUIRE(world.files.remove(world.host + "/cluster/tls/node.crt"));
	const auto repeated = from_state({.set_aside = true});
	REQUIRE_MESSAGE(repeated, (repeated ? "" : repeated.error().what));
	CHECK(repeated->contains("the only voter of epoch 1800000240 "));
	CHECK(world.secret(world.root) == "open sesame");
}

TEST_CASE("a node's last entry and a backup can be checked while neuwerkd writes")
{
	World world;
	world.found();
	world.back_up();
	REQUIRE(world.restore(true));
	const auto before = world.names();
	{
		const auto live = state::Store::open({.directory = world.host + "/store"});
		REQUIRE_MESSAGE(live, (live ? "" : live.error().what));
		std::atomic<bool> is_enough = false;
		std::thread writer([&] {
			for (int i = 0; !is_enough; i++)
				REQUIRE((*live)->write({{state::put("mark", std::to_string(i))}, "test"}));
		});
		for (int i = 0; i < 10; i++) {
			const consensus::Index first = (*live)->applied_index();
			const auto report = daemon::restore(world.files, world.config(true),
							    {.only_check = true}, now_ms);
			const consensus::Index last = (*live)->applied_index();
			REQUIRE_MESSAGE(report, (report ? "" : report.error().what));
			const std::size_t at = report->find("index ") + 6;
			const std::uint64_t index = std::stoull(report->substr(at));
			CHECK(index >= first);
			CHECK(index <= last + 1); // logged, and applied a moment later
			CHECK(world.restore(true, {.only_check = true}));
		}
		is_enough = true;
		writer.join();
		CHECK((*live)->write({{state::put("mark", "last")}, "test"}));
	}
	CHECK(world.names() == before);
}

TEST_CASE("a check leaves neuwerkd enough disk space, and removes the leftovers of an interrupted check")
{
	World world;
	world.found();
	world.back_up();
	REQUIRE(world.restore(true));
	Config config = world.config(true);
	REQUIRE(make_directories(world.host + "/restore-check/copy"));
	std::ofstream(world.host + "/restore-check/copy/state.db") << "half";
	CHECK(daemon::restore(world.files, config, {.only_check = true}, now_ms));
	CHECK_FALSE(is_there(world.host + "/restore-check"));

	config.free_space_min_mib = ~std::uint32_t{0};
	config.paths.run = world.host;
	const auto full = daemon::restore(world.files, config, {.only_check = true}, now_ms);
	REQUIRE_FALSE(full);
	CHECK(full.error().kind == ErrorKind::resource_exhausted);
}

TEST_CASE("two restores of one backup get different epochs, and repeat no migration")
{
	World world;
	world.found();
	world.back_up();
	REQUIRE(world.restore(true));
	const std::string marker = marker_path_of(world.config(true));
	REQUIRE(make_directories(directory_of(marker)));
	REQUIRE(world.files.write_synced(marker, "{}"));
	const auto again = daemon::restore(world.files, world.config(true),
					   {.archive = world.archive, .set_aside = true}, now_ms + 1'000);
	REQUIRE_MESSAGE(again, (again ? "" : again.error().what));
	CHECK(again->contains("the only voter of epoch 1800000001 "));
	CHECK(world.files.read(marker));
}

TEST_CASE("backups run one at a time, and are refused without enough disk space")
{
	World world;
	{
		const auto first = world.take();
		REQUIRE(first);
		const auto second = world.take();
		REQUIRE_FALSE(second);
		CHECK(second.error().kind == ErrorKind::unavailable);
	}
	CHECK(world.take());
	CHECK_FALSE(std::filesystem::exists(world.directory / "backup.db"));
	Backups greedy(world.directory.path(), std::uint64_t{1} << 60);
	const auto full = greedy.take(*world.store, {}, world.root, {}, now_ms);
	REQUIRE_FALSE(full);
	CHECK(full.error().kind == ErrorKind::resource_exhausted);
}
