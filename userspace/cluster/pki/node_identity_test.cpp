// Tests the identity files in a temporary directory, with a disk failure at every step.
#include "cluster/pki/node_identity.h"

#include "base/files.h"
#include "base/timestamps.h"
#include "cluster/pki/cluster_ca.h"
#include "cluster/pki/test_files.h"
#include "base/crypto/crypto.h"

#include <doctest/doctest.h>

#include <ctime>

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

const std::string cluster_id = "67e55044-10b1-426f-9247-bb680e5fe0c8";
const std::string node_id = "0f8fad5b-d9cb-469f-a165-70867728950e";
constexpr std::int64_t now_s = 1'800'000'000;

TlsFiles tls_of(const std::string &about, std::int64_t from_s = now_s)
{
	const auto ca = create_cluster_ca(cluster_id, from_s).value();
	const std::string key = crypto::generate_private_key(crypto::KeyType::p256);
	return {key,
		certify_node(ca, {cluster_id, about, Role::voter}, {"192.0.2.1"},
			     crypto::public_key_of(key).value(), from_s)
			.value(),
		ca.certificate_pem};
}

} // namespace

TEST_CASE("the first start generates a version 4 UUID that later starts find, readable only by its owner")
{
	const TestDirectory directory;
	SystemFiles files;
	const std::string path = directory.path() + "/deep/down/node_id";
	const auto first = load_or_create_node_id(files, path);
	REQUIRE(first);
	CHECK(crypto::canonical_uuid(*first) == *first);
	CHECK((*first)[14] == '4');
	CHECK(load_or_create_node_id(files, path) == *first);
	CHECK(mode_of(path) == 0600);
}

TEST_CASE("a node id file is read with blanks around it and in capitals")
{
	const TestDirectory directory;
	SystemFiles files;
	const std::string path = directory.write("node_id", "\n 0F8FAD5B-D9CB-469F-A165-70867728950E \r\n");
	CHECK(load_or_create_node_id(files, path) == node_id);
}

TEST_CASE("a node id file with anything else is an error that leaves it alone")
{
	const TestDirectory directory;
	SystemFiles files;
	for (const std::string content :
	     {"", "node-1", "0f8fad5b-d9cb-169f-a165-70867728950e", "0f8fad5b-d9cb-469f-c165-70867728950e",
	      "0f8fad5b-d9cb-469f-a165-70867728950e 2"}) {
		CAPTURE(content);
		const std::string path = directory.write("node_id", content);
		const auto id = load_or_create_node_id(files, path);
		REQUIRE_FALSE(id);
		CHECK(id.error().kind == ErrorKind::invalid_argument);
		CHECK(id.error().what.starts_with("invalid node id: " + path));
		CHECK(files.read(path) == content);
	}
}

TEST_CASE("a failure at any step of a write keeps the old file and leaves no temporary file")
{
	const TestDirectory directory;
	const std::string path = directory.write("file", "old");
	for (int step = 1;; step++) {
		CAPTURE(step);
		FailingFiles files(step);
		const auto written = write_whole(files, path, "new", 0600);
		SystemFiles system;
		if (written) {
			CHECK(system.read(path) == "new");
			CHECK(step == 5); // remove, write, rename and sync were each refused once
			break;
		}
		// After the rename only its durability is in doubt.
		CHECK(system.read(path) == (files.has_renamed ? "new" : "old"));
		CHECK(system.read(path + ".new").error().kind == ErrorKind::not_found);
	}
}

TEST_CASE("an incarnation is kept, replaced on demand, and never 0")
{
	const TestDirectory directory;
	SystemFiles files;
	const std::string path = directory.path() + "/incarnation";
	const auto first = load_or_create_incarnation(files, path);
	REQUIRE(first);
	CHECK(*first != 0);
	CHECK(load_or_create_incarnation(files, path) == *first);
	const auto second = begin_incarnation(files, path);
	REQUIRE(second);
	CHECK(*second != *first);
	CHECK(load_or_create_incarnation(files, path) == *second);
	for (const std::string content : {"", "0", "-1", "seven", "18446744073709551616"}) {
		CAPTURE(content);
		CHECK(load_or_create_incarnation(files, directory.write("incarnation", content))
			      .error()
			      .kind == ErrorKind::invalid_argument);
	}
}

TEST_CASE("a raft id is the head of SHA-256 over cluster, node and incarnation")
{
	// By Python's hashlib over the three, 40 bytes.
	CHECK(raft_id_of(cluster_id, node_id, 7) == 15956168907127000855ULL);
	CHECK(raft_id_of(cluster_id, node_id, 8) != raft_id_of(cluster_id, node_id, 7));
	CHECK(raft_id_of(node_id, cluster_id, 7) != raft_id_of(cluster_id, node_id, 7));
}

TEST_CASE("TLS files have their modes, and the certificate comes last")
{
	const TestDirectory directory;
	SystemFiles files;
	const std::string path = directory.path() + "/cluster/tls";
	const TlsFiles tls = tls_of(node_id);
	CHECK_FALSE(load_tls(files, path).value());
	REQUIRE(save_tls(files, path, tls));
	CHECK(mode_of(path) == 0700);
	CHECK(mode_of(path + "/node.key") == 0600);
	CHECK(mode_of(path + "/node.crt") == 0644);
	CHECK(mode_of(path + "/ca.crt") == 0644);
	const auto loaded = load_tls(files, path);
	REQUIRE(loaded);
	REQUIRE(*loaded);
	CHECK((*loaded)->certificate_pem == tls.certificate_pem);

	const TestDirectory other;
	for (int step = 1; step <= 8; step++) {
		FailingFiles failing(step);
		if (!save_tls(failing, other.path() + "/tls", tls))
			CHECK_FALSE(load_tls(files, other.path() + "/tls").value());
	}
}

TEST_CASE("a certificate beside the key of another is corrupt")
{
	const TestDirectory directory;
	SystemFiles files;
	TlsFiles tls = tls_of(node_id);
	tls.key_pem = crypto::generate_private_key(crypto::KeyType::p256);
	REQUIRE(save_tls(files, directory.path(), tls));
	const auto loaded = load_tls(files, directory.path());
	REQUIRE_FALSE(loaded);
	CHECK(loaded.error().kind == ErrorKind::corrupt);
}

TEST_CASE("an enrolled node knows its cluster and raft id; otherwise the error gives the reason")
{
	const TlsFiles tls = tls_of(node_id);
	const auto enrolled = check_enrolled(tls, node_id, 7, now_s);
	REQUIRE(enrolled);
	CHECK(enrolled->cluster_id == cluster_id);
	CHECK(enrolled->raft_id == raft_id_of(cluster_id, node_id, 7));

	CHECK_FALSE(check_enrolled(tls, cluster_id, 7, now_s)); // about another node
	const auto expired = check_enrolled(tls, node_id, 7, now_s + node_certificate_life_s + 1);
	REQUIRE_FALSE(expired);
	CHECK(expired.error().what.contains("certificate has expired"));
	TlsFiles foreign = tls;
	foreign.ca_pem = tls_of(node_id).ca_pem;
	CHECK_FALSE(check_enrolled(foreign, node_id, 7, now_s));
}

TEST_CASE("resetting the identity deletes its files, renames the store, and may be repeated")
{
	const TestDirectory directory;
	SystemFiles files;
	const IdentityPaths paths{directory.path() + "/node_id",
				  directory.path() + "/cluster/incarnation",
				  directory.path() + "/cluster/tls",
				  directory.path() + "/cluster/raft",
				  {directory.path() + "/cluster/members"}};
	const std::string before = load_or_create_node_id(files, paths.node_id).value();
	REQUIRE(make_directories(paths.store_directory));
	const auto incarnation = load_or_create_incarnation(files, paths.incarnation).value();
	REQUIRE(save_tls(files, paths.tls_directory, tls_of(before)));
	REQUIRE(files.write_synced(paths.store_directory + "/raft.db", "records"));

	REQUIRE(files.write_synced(paths.other_files[0], "who was there"));

	const auto name_now = [&] {
		return paths.store_directory + ".before-reset-" + format_basic_time(std::time(nullptr));
	};
	const std::string earliest = name_now();
	const auto reset = reset_identity(files, paths);
	REQUIRE(reset);
	CHECK(*reset >= earliest);
	CHECK(*reset <= name_now());
	CHECK(files.read(*reset + "/raft.db") == "records");
	CHECK_FALSE(load_tls(files, paths.tls_directory).value());
	CHECK(files.read(paths.other_files[0]).error().kind == ErrorKind::not_found);
	CHECK(reset_identity(files, paths) == "");
	CHECK(load_or_create_node_id(files, paths.node_id) != before);
	CHECK(load_or_create_incarnation(files, paths.incarnation) != incarnation);

	for (const char *records : {"second", "third"}) { // at least two resets share a second
		REQUIRE(make_directories(paths.store_directory));
		REQUIRE(files.write_synced(paths.store_directory + "/raft.db", records));
		CHECK(files.read(reset_identity(files, paths).value() + "/raft.db") == records);
	}
	CHECK(files.read(*reset + "/raft.db") == "records");
}
