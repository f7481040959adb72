// Sends requests from neuwerkd to its privileged helper.
//
// A function that needs a privilege asks the helper if this process has one, and otherwise does the work
// itself. The helper, `neuwerkd uninstall` and tests thus run the same code.
#pragma once

#include "base/helper/wire.h"

namespace neuwerk::helper {

// Call it while the process has one thread. The socket must stay open. It also sets the file delegate.
void connect(int socket);
[[nodiscard]] bool is_connected();
[[nodiscard]] int connected_socket();

// Returns the reply, or no bytes if the helper has ended. It is safe from every thread.
[[nodiscard]] Message exchange(const Request &request);

template <typename Type>
ResultOf<Type> call(Type request)
{
	Message reply = helper::exchange(Request(std::move(request)));
	Decoder decoder(reply.bytes, reply.descriptors);
	auto result = decoder.get<ResultOf<Type>>();
	if (!decoder.is_complete())
		return fail(ErrorKind::unavailable, "the privileged helper does not answer");
	return result;
}

// Returns a path by which this process reaches paths.bpffs. Only root may search the directories above it.
[[nodiscard]] std::string pins_of(const std::string &bpffs);

} // namespace neuwerk::helper
