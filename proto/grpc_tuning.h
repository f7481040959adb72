// Applies process-wide settings to the libraries that gRPC uses.
#pragma once

namespace neuwerk {

// Call this once, before the first connection.
void tune_grpc();

} // namespace neuwerk
