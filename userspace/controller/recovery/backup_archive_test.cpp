// Tests that a backup is either read back unchanged or refused.
#include "controller/recovery/backup_archive.h"

#include "base/crypto/crypto.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

cluster::BootstrapToken token_of(std::string kid, char secret)
{
	return {std::move(kid), std::string(32, secret), std::nullopt, std::nullopt, {}, std::nullopt};
}

struct Archive {
	const cluster::RootKey root = cluster::RootKey::random();
	const cluster::BootstrapToken token = token_of("k1", 't');
	const std::string records = std::string(700, 'r') + "end";
	std::string bytes;

	Archive()
	{
		const BackupMetadata facts{.created = "2027-01-15T08:00:00Z",
					   .version = "1.2.3",
					   .node_id = "n",
					   .cluster_id = "c",
					   .epoch = 3,
					   .index = 1'000,
					   .term = 7};
		const auto frame =
			frame_backup(facts, root, {{"k1", cluster::root_key_for_token(root, token)}}, records,
				     1'800'000'000);
		bytes = frame.head + records + frame.tail;
	}
	[[nodiscard]] Result<cluster::RootKey> open(const cluster::BootstrapTokens &tokens) const
	{
		const auto backup = read_backup(bytes);
		REQUIRE(backup);
		return open_backup(*backup, tokens);
	}
};

// Simulates a later version: another format number with a valid seal.
std::string with_format(std::string bytes, char format)
{
	constexpr std::size_t head_bytes = 512, digest_digits = 64;
	bytes[bytes.find("\"format\":") + 9] = format;
	const std::string manifest = bytes.substr(head_bytes, bytes.find('\n') + 1 - head_bytes);
	const std::size_t seal = bytes.find("manifest.seal") + head_bytes;
	const std::string mac = bytes.substr(seal + digest_digits + 1, digest_digits);
	return bytes.replace(seal, digest_digits, crypto::to_hex(crypto::sha256(manifest + mac)));
}

std::string refusal_of(std::string_view archive)
{
	const auto read = read_backup(archive);
	return read ? std::string() : read.error().what;
}

} // namespace

TEST_CASE("a backup is read back with its metadata, and a token from the file decrypts it")
{
	const Archive archive;
	const auto backup = read_backup(archive.bytes);
	REQUIRE_MESSAGE(backup, (backup ? "" : backup.error().what));
	CHECK(backup->records == archive.records);
	CHECK(backup->facts.created == "2027-01-15T08:00:00Z");
	CHECK(backup->facts.cluster_id == "c");
	CHECK(backup->facts.epoch == 3);
	CHECK(backup->facts.index == 1'000);
	const auto root = archive.open({{token_of("other", 'x'), archive.token}, {}});
	REQUIRE(root);
	CHECK(root->bytes() == archive.root.bytes());
}

TEST_CASE("one altered byte at any position invalidates the archive")
{
	const Archive archive;
	for (std::size_t i = 0; i < archive.bytes.size(); i++) {
		std::string altered = archive.bytes;
		altered[i] = static_cast<char>(altered[i] ^ 1);
		if (read_backup(altered))
			FAIL("byte ", i, " may be altered");
	}
	CHECK(refusal_of(archive.bytes + '\0').contains("altered"));
}

TEST_CASE("a truncated archive of any length is refused and reported as truncated")
{
	const Archive archive;
	for (std::size_t bytes = 0; bytes < archive.bytes.size(); bytes++)
		if (read_backup(std::string_view(archive.bytes).substr(0, bytes)))
			FAIL(bytes, " bytes are enough");
	CHECK(refusal_of(std::string_view(archive.bytes).substr(0, 4'000)) ==
	      "backup: the file is truncated in state.db: copy it again");
	CHECK(refusal_of("PK").contains("not a backup file"));
}

TEST_CASE("the wrong token file does not decrypt a backup, and the error names the missing token")
{
	const Archive archive;
	const auto wrong = archive.open({{token_of("k1", 'x'), token_of("k2", 't')}, {}});
	REQUIRE_FALSE(wrong);
	CHECK(wrong.error().kind == ErrorKind::forbidden);
	CHECK(wrong.error().what.ends_with("it needs the secret of k1"));
}

TEST_CASE("a backup that was written without the root key is refused")
{
	const Archive archive;
	const cluster::RootKey strange = cluster::RootKey::random();
	const auto frame =
		frame_backup({}, strange, {{"k1", cluster::root_key_for_token(archive.root, archive.token)}},
			     archive.records, 0);
	const std::string forged = frame.head + archive.records + frame.tail;
	const auto backup = read_backup(forged);
	REQUIRE(backup);
	const auto opened = open_backup(*backup, {{archive.token}, {}});
	REQUIRE_FALSE(opened);
	CHECK(opened.error().what.contains("was not written by a node of this cluster"));
}

TEST_CASE("a newer format is reported before the rest is parsed")
{
	CHECK(refusal_of(with_format(Archive().bytes, '1')).empty());
	CHECK(refusal_of(with_format(Archive().bytes, '2')) ==
	      "backup: it has format 2, this neuwerkd reads up to 1: restore it with a newer version");
}
