// Fuzzes the start of a TLS stream, QUIC frames and QUIC packets. The server name must not depend on how the
// bytes are split.
#include "base/tls/tls.h"

#include <cstdlib>

using namespace neuwerk::tls;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t *data, std::size_t count)
{
	std::string_view bytes(reinterpret_cast<const char *>(data), count);
	Hello whole, halves, frames;
	whole.add(0, bytes);
	halves.add(count / 2, bytes.substr(count / 2));
	halves.add(0, bytes.substr(0, count / 2));
	if (whole.read_records().name != halves.read_records().name)
		std::abort();
	(void)add_crypto_frames(bytes, frames);
	(void)frames.read_handshake();
	while (const auto packet = take_quic_packet(bytes))
		(void)open_initial(*packet, packet->connection_id);
	return 0;
}
