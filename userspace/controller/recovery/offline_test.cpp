// Tests edits of the bootstrap token file, and the reset of a node's identity.
#include "controller/recovery/offline.h"

#include "api/api.h"
#include "base/temporary_directory.h"
#include "base/text.h"
#include "cluster/pki/bootstrap_tokens.h"
#include "base/crypto/crypto.h"
#include "store/state/temporary_store.h"

#include <doctest/doctest.h>

#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <string>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

constexpr std::int64_t now_ms = 1'700'000'000'000;

cluster::BootstrapTokens tokens_of(Files &files, const std::string &path)
{
	const auto tokens = cluster::load_bootstrap_tokens(files, path);
	if (!tokens)
		FAIL(tokens.error().what);
	return *tokens;
}

std::string content_of(const std::string &path)
{
	SystemFiles files;
	return files.read(path).value_or("");
}

} // namespace

TEST_CASE("a new token file has one random token of 32 bytes that is valid at once and for ever")
{
	const TemporaryDirectory directory;
	SystemFiles files;
	const std::string path = directory / "below/bootstrap-token";
	REQUIRE(add_bootstrap_token(files, path, "first", now_ms));
	const auto tokens = tokens_of(files, path);
	REQUIRE(tokens.tokens.size() == 1);
	CHECK(tokens.tokens[0].kid == "first");
	CHECK(tokens.tokens[0].secret.size() == 32);
	CHECK(tokens.tokens[0].is_valid_at(0));
	CHECK(tokens.tokens[0].is_valid_at(2 * now_ms));

	const std::string other = directory / "other";
	REQUIRE(add_bootstrap_token(files, other, "first", now_ms));
	CHECK(tokens_of(files, other).tokens[0].secret != tokens.tokens[0].secret);
}

TEST_CASE("a token that is added becomes the current one, and the others stay as they are")
{
	const TemporaryDirectory directory;
	SystemFiles files;
	const std::string path = directory / "bootstrap-token";
	std::ofstream(path) << R"({"tokens":[{"kid":"z","token":"hex:00112233445566778899aabbccddeeff",)"
			       R"("max_uses":3,"note":"ours"}]})";
	REQUIRE(set_mode(path, 0600));
	REQUIRE(add_bootstrap_token(files, path, "a", now_ms));
	const auto tokens = tokens_of(files, path);
	REQUIRE(tokens.tokens.size() == 2);
	CHECK(tokens.tokens[0].max_uses == 3);
	CHECK(content_of(path).contains(R"("note":"ours")"));
	const auto current = tokens.current(now_ms);
	REQUIRE(current);
	CHECK(current->kid == "a");
}

TEST_CASE("a token for data planes is alone in their file, and members keep their own")
{
	const TemporaryDirectory directory;
	SystemFiles files;
	const std::string path = directory / "bootstrap-token", theirs = directory / "theirs";
	REQUIRE(add_bootstrap_token(files, path, "2027", now_ms));
	REQUIRE(add_bootstrap_token(files, path, "planes", now_ms, theirs));
	CHECK(add_bootstrap_token(files, path, "again", now_ms, path).error().kind == ErrorKind::conflict);
	const auto all = tokens_of(files, path), limited = tokens_of(files, theirs);
	CHECK(all.current(now_ms)->kid == "2027");
	CHECK(all.current(now_ms, cluster::Role::relay)->kid == "planes");
	REQUIRE(limited.tokens.size() == 1);
	CHECK(limited.tokens[0].secret == all.find("planes")->secret);
	CHECK_FALSE(all.find("planes")->may_enrol(cluster::Role::voter));
}

TEST_CASE("a token is added to a file that an editor saved with a byte-order mark")
{
	const TemporaryDirectory directory;
	SystemFiles files;
	const std::string path = directory / "bootstrap-token";
	std::ofstream(path) << "\xef\xbb\xbf"
			    << R"({"tokens":[{"kid":"z","token":"hex:00112233445566778899aabbccddeeff"}]})";
	REQUIRE(set_mode(path, 0600));
	REQUIRE(add_bootstrap_token(files, path, "b", now_ms));
	CHECK(tokens_of(files, path).tokens.size() == 2);
}

TEST_CASE("a token is removed from the file, but never the last one")
{
	const TemporaryDirectory directory;
	SystemFiles files;
	const std::string path = directory / "bootstrap-token";
	REQUIRE(add_bootstrap_token(files, path, "old", now_ms));
	REQUIRE(add_bootstrap_token(files, path, "new", now_ms));
	CHECK(remove_bootstrap_token(files, path, "other").error().kind == ErrorKind::not_found);
	REQUIRE(remove_bootstrap_token(files, path, "old"));
	CHECK(remove_bootstrap_token(files, path, "new").error().kind == ErrorKind::conflict);
	const auto left = cluster::load_bootstrap_tokens(files, path).value().tokens;
	REQUIRE(left.size() == 1);
	CHECK(left.front().kid == "new");
}

TEST_CASE("a duplicate kid, loose file permissions and an invalid file are refused, and nothing changes")
{
	const TemporaryDirectory directory;
	SystemFiles files;
	const std::string path = directory / "bootstrap-token";
	REQUIRE(add_bootstrap_token(files, path, "a", now_ms));
	const std::string before = content_of(path);
	CHECK(add_bootstrap_token(files, path, "a", now_ms).error().kind == ErrorKind::conflict);
	CHECK(add_bootstrap_token(files, path, "", now_ms).error().kind == ErrorKind::invalid_argument);
	CHECK(content_of(path) == before);
	REQUIRE(set_mode(path, 0644));
	CHECK(add_bootstrap_token(files, path, "b", now_ms).error().kind == ErrorKind::forbidden);
	CHECK(content_of(path) == before);
	std::ofstream(path) << "{}";
	REQUIRE(set_mode(path, 0600));
	CHECK(add_bootstrap_token(files, path, "b", now_ms).error().kind == ErrorKind::invalid_argument);
	CHECK(content_of(path) == "{}");
}

TEST_CASE("the paths of a node's identity follow its configuration")
{
	const std::string head = "version: 1\nbootstrap: {data_interface: eth1}\npaths: {state: /s}\n";
	const auto standalone = parse_config(head);
	REQUIRE(standalone);
	CHECK(identity_paths_of(*standalone).node_id == "/s/node_id");
	CHECK(identity_paths_of(*standalone).store_directory == "/s/store");
	CHECK(identity_paths_of(*standalone).tls_directory == "/s/cluster/tls");
	CHECK(token_path_of(*standalone) == "/s/bootstrap-token");

	const auto member =
		parse_config(head, {.data_directory = "/d", .node_id_path = "/n", .token_path = "/t"});
	REQUIRE(member);
	CHECK(identity_paths_of(*member).node_id == "/n");
	CHECK(identity_paths_of(*member).incarnation == "/d/incarnation");
	CHECK(identity_paths_of(*member).tls_directory == "/d/tls");
	CHECK(token_path_of(*member) == "/t");
}

TEST_CASE("an identity reset removes a generated HTTPS certificate, but not an operator's")
{
	const TemporaryDirectory directory;
	SystemFiles files;
	const auto config = parse_config(text(
		"version: 1\nbootstrap: {data_interface: eth1}\npaths: {state: ", directory.path(), "}\n"));
	REQUIRE(config);
	const std::string https = directory / "http-tls";
	const state::TemporaryStore store;
	REQUIRE(api::prepare_tls({.directory = https,
				  .certificate_path = {},
				  .key_path = {},
				  .ca_path = {},
				  .names = {"192.0.2.7"},
				  .now_s = now_ms / 1000},
				 *store, {"local-v1", std::string(32, 'k')}));
	std::ofstream(https + "/ca.key") << "of an earlier implementation";
	REQUIRE(forget_identity(files, *config));
	REQUIRE(std::filesystem::remove(https + "/ca.key.before-reset"));
	CHECK(std::filesystem::is_empty(https));

	const auto theirs = crypto::create_ca("gate.example.net", {now_ms / 1000, now_ms / 1000 + 60});
	REQUIRE(theirs);
	std::ofstream(https + "/node.crt") << theirs->certificate_pem;
	std::ofstream(https + "/node.key") << theirs->key_pem;
	REQUIRE(forget_identity(files, *config));
	CHECK(content_of(https + "/node.crt") == theirs->certificate_pem);
	CHECK(content_of(https + "/node.key") == theirs->key_pem);
}
