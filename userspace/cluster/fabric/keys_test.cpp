// Tests the text forms of shared keys, and the node key file after crashes and with a full disk.
#include "cluster/fabric/keys.h"

#include "base/temporary_directory.h"
#include "base/crypto/crypto.h"

#include <doctest/doctest.h>

#include <filesystem>

namespace neuwerk::fabric {

TEST_CASE("a shared key is read in each of its forms, and refused when it is short")
{
	const std::string key = "NDJuIFxrRbWLp6tKhVzyqNs5H5fCK1Cl";
	for (const std::string &form : {key, crypto::to_hex(key) + "\r\n", " " + crypto::to_base64(key)})
		CHECK(parse_shared_key(form) == key);
	CHECK(parse_shared_key(std::string(64, 'A')) == std::string(32, '\xaa'));
	const std::string shorter = key.substr(1);
	// The last is what `openssl rand -hex 16` prints: 32 characters, but 16 bytes of entropy.
	for (const std::string &form : {shorter, crypto::to_hex(shorter), crypto::to_base64(shorter),
					std::string(), crypto::to_hex(key.substr(16))}) {
		CAPTURE(form);
		CHECK(parse_shared_key(form).error().what.contains("32 bytes are needed"));
	}
}

TEST_CASE("the node's key stays, and its generation grows with every start")
{
	const TemporaryDirectory folder;
	const std::string path = folder / "node.key";
	SystemFiles files;
	const NodeKey first = start_node_key(files, path).value();
	const NodeKey second = start_node_key(files, path).value();
	CHECK(second.public_key == first.public_key);
	CHECK(second.generation > first.generation);
	using std::filesystem::perms;
	CHECK(std::filesystem::status(path).permissions() == (perms::owner_read | perms::owner_write));

	SUBCASE("a file that a crash left empty is recreated")
	{
		REQUIRE(files.write_synced(path, ""));
		CHECK(start_node_key(files, path).value().public_key != first.public_key);
	}
	SUBCASE("a damaged file is left for the operator")
	{
		const std::string damaged =
			crypto::to_base64(std::string(32, 'x')) + files.read(path).value().substr(44);
		REQUIRE(files.write_synced(path, damaged));
		CHECK(start_node_key(files, path).error().kind == ErrorKind::corrupt);
		CHECK(files.read(path) == damaged);
	}
	SUBCASE("a full disk keeps only a new node from starting")
	{
		struct Full final : Files {
			Result<std::string> read(const std::string &name) override
			{
				return SystemFiles().read(name);
			}
			Result<> write_synced(const std::string &, std::string_view) override
			{
				return fail(ErrorKind::resource_exhausted, "no space left");
			}
			Result<> rename(const std::string &, const std::string &) override
			{
				return {};
			}
			Result<> remove(const std::string &) override
			{
				return {};
			}
			Result<> sync_directory(const std::string &) override
			{
				return {};
			}
		} full;
		CHECK(start_node_key(full, path).value().public_key == first.public_key);
		CHECK(start_node_key(full, folder / "other.key").error().kind ==
		      ErrorKind::resource_exhausted);
	}
}

} // namespace neuwerk::fabric
