// Fuzzes the requests to the privileged helper. An accepted request must have exactly one encoding.
#include "base/helper/wire.h"

#include <fcntl.h>

#include <cstdint>
#include <cstdlib>

// The first byte is the number of descriptors.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t *data, std::size_t count)
{
	using namespace neuwerk;
	if (count == 0)
		return 0;
	std::vector<Fd> descriptors(data[0] % (helper::descriptor_limit_count + 1));
	for (Fd &each : descriptors)
		each = Fd(open("/dev/null", O_RDONLY | O_CLOEXEC));
	const std::string_view bytes(reinterpret_cast<const char *>(data) + 1, count - 1);
	if (const auto request = helper::decode_request(bytes, descriptors)) {
		const helper::Encoder again = helper::encode_request(*request);
		if (again.bytes != bytes || again.descriptors.size() != descriptors.size())
			std::abort();
	}
	return 0;
}
