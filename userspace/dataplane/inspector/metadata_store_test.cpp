// Tests the files of the metadata store, which the poller of the next release must read.
#include "dataplane/inspector/metadata_store.h"

#include "base/temporary_directory.h"
#include "path/parse.h"
#include "base/tls/test_hellos.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>

namespace neuwerk::dataplane {

namespace {

nw_tuple tuple_with(std::uint16_t port)
{
	return {nw_mapped_ipv4(NW_BE32(0x0a000005)),
		nw_mapped_ipv4(NW_BE32(0xc6336407)),
		NW_BE16(port),
		NW_BE16(443),
		0,
		6};
}

bool is_any(const nw_tuple &)
{
	return true;
}

const TlsMetadata stored_metadata{
	true,   inspection::Protocol::tls, TlsMetadata::Handshake::visible, true, 1'800'000'000, "a.test",
	"chain"};

} // namespace

TEST_CASE("a slot of format 1 is read") // Never change these bytes.
{
	const TemporaryDirectory directory;
	std::ofstream(directory / "flows")
		<< tls::test::unhex("6e77663100010106"
				    "00000000000000000000ffff0a00000500000000000000000000ffffc6336407"
				    "9c4001bb00000600"
				    "00d2496b000000000000000007000000")
		<< "a.test" << std::string(58, '\0');
	std::ofstream(directory / "7") << "chain";
	CHECK(MetadataStore(directory.path(), 1, is_any).facts_of(tuple_with(40000)) == stored_metadata);
	std::filesystem::remove(directory / "7");
	CHECK(MetadataStore(directory.path(), 1, is_any).facts_of(tuple_with(40000)).handshake ==
	      TlsMetadata::Handshake::unseen);
}

TEST_CASE("flows share a chain, and what no open flow uses is removed")
{
	const TemporaryDirectory directory;
	const auto file_count = [&] {
		return std::distance(std::filesystem::directory_iterator(directory.path()), {});
	};
	{
		MetadataStore store(directory.path(), 1, is_any);
		for (std::uint16_t port = 1; port <= 3; port++)
			store.put(tuple_with(port), stored_metadata, true, {});
		store.erase(tuple_with(2));
		CHECK(file_count() == 2);
	}
	CHECK(!MetadataStore(directory.path(), 1, is_any).facts_of(tuple_with(2)).is_known);
	CHECK(MetadataStore(directory.path(), 1, is_any).facts_of(tuple_with(3)) == stored_metadata);
	const MetadataStore emptied(directory.path(), 1, [](const nw_tuple &) { return false; });
	CHECK(file_count() == 1);
	CHECK(!MetadataStore(directory.path(), 1, is_any).facts_of(tuple_with(3)).is_known);
}

TEST_CASE("chains that no rule has asked for leave space for the others")
{
	MetadataStore store("", 1, is_any);
	TlsMetadata metadata = stored_metadata;
	constexpr std::size_t chain_bytes = 64 << 10;
	constexpr std::uint16_t count = MetadataStore::blob_limit_bytes / 2 / chain_bytes;
	for (std::uint16_t port = 0; port <= count + 1; port++) {
		metadata.chain = std::to_string(port) + std::string(chain_bytes - 10, 'c');
		store.put(tuple_with(port), metadata, port > count, {});
	}
	CHECK(store.facts_of(tuple_with(count)).handshake == TlsMetadata::Handshake::unseen);
	CHECK(store.facts_of(tuple_with(count + 1)) == metadata);
}

} // namespace neuwerk::dataplane
