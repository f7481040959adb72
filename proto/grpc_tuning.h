// Settings of the libraries below gRPC that hold for a whole process.
#pragma once

namespace neuwerk {

// Once, before the first connection.
void tune_grpc();

} // namespace neuwerk
