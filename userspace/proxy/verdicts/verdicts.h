// Answers the poller's questions about TLS connections that are not intercepted. It runs in neuwerk-proxy.
#pragma once

#include "base/fd.h"
#include "base/result.h"
#include "policy/inspection/inspection.h"

#include <functional>
#include <memory>
#include <string>

namespace neuwerk::inspection {

struct VerdictSources {
	// LivePolicy::select.
	std::function<Selection(const Connection &, bool is_granted)> select;
	// proxy::Engine::probe. `done` may be called from any thread, even after the server is destroyed.
	using Probed = std::function<void(std::shared_ptr<const ServerCertificate>)>;
	std::function<void(const Connection &, Probed done)> probe;
};

// Serves on a thread of its own. The poller reports the verdicts, so the server emits no events.
class VerdictServer {
public:
	// Replaces the socket `verdicts.sock` in the run directory. Only its owner may connect, so call this
	// as the poller's user, before changing the user ID.
	[[nodiscard]] static Result<Fd> listen(const std::string &run_directory);

	VerdictServer(Fd listener, VerdictSources sources);
	~VerdictServer();
	VerdictServer(const VerdictServer &) = delete;
	VerdictServer &operator=(const VerdictServer &) = delete;

private:
	class Loop;
	std::unique_ptr<Loop> loop_;
};

} // namespace neuwerk::inspection
