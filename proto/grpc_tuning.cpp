// Tunes Abseil and OpenSSL for thousands of connections. gRPC has no channel argument for these settings.
#include "proto/grpc_tuning.h"

#include <absl/synchronization/mutex.h>
#include <openssl/ssl.h>

namespace neuwerk {

namespace {

void release_idle_buffers(void *context, void *, CRYPTO_EX_DATA *, int, long, void *)
{
	SSL_CTX_set_mode(static_cast<SSL_CTX *>(context), SSL_MODE_RELEASE_BUFFERS);
}

} // namespace

void tune_grpc()
{
	// Debian builds Abseil with deadlock detection, which makes each lock operation search all mutexes.
	absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
	// OpenSSL calls it for each new context, whose connections otherwise keep two buffers of 16 KiB.
	// The same callback for a connection runs too early to set its mode in OpenSSL 3.5.
	(void)SSL_CTX_get_ex_new_index(0, nullptr, release_idle_buffers, nullptr, nullptr);
}

} // namespace neuwerk
