// Redirects gRPC's log into ours. Only log.cpp includes this private header.
#pragma once

namespace neuwerk::log {

// Sends gRPC's messages to write() instead of standard error, if the program links gRPC. They serve only for
// debugging, because the caller of an RPC reports the errors that an operator can act on.
void adopt_grpc();

} // namespace neuwerk::log
