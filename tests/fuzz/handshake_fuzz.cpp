// Reads any bytes as each side of a TLS handshake. Reassembly in any order must give the same bytes, and a
// complete result must not change when more bytes follow.
#include "base/tls/handshake.h"

#include <cstdlib>

using namespace neuwerk::tls;

namespace {

void require(bool condition)
{
	if (!condition)
		std::abort();
}

void check_client(ClientHello (*read)(std::string_view), std::string_view bytes)
{
	const ClientHello hello = read(bytes);
	require(hello.end_bytes <= bytes.size());
	if (hello.parsed.kind == ParsedHello::Kind::named)
		require(read(bytes.substr(0, hello.end_bytes)).parsed.name == hello.parsed.name);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t *data, std::size_t count)
{
	const auto bytes =
		std::string_view(reinterpret_cast<const char *>(data), count).substr(0, Stream::limit_bytes);
	Stream stream;
	for (std::size_t at = 0; at + 1 < bytes.size() && at < 32; at += 2) {
		const std::size_t offset = data[at] * bytes.size() / 256;
		stream.add(offset, bytes.substr(offset, data[at + 1]));
	}
	stream.add(0, bytes);
	require(stream.prefix() == bytes && !stream.is_contradicted());

	const ServerFlight whole = read_server_flight(bytes),
			   half = read_server_flight(bytes.substr(0, count / 2));
	require(half.kind == ServerFlight::Kind::incomplete ||
		(half.kind == whole.kind && half.chain == whole.chain));
	const auto certificates = split_chain(whole.chain);
	require(certificates.empty() || join_chain(certificates) == whole.chain);
	check_client(read_first_hello, bytes);
	check_client(read_second_hello, bytes);
	return 0;
}
