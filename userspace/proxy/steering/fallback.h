// Resets the connections for the proxy while it does not run, so that clients fail at once.
#pragma once

#include "base/fd.h"
#include "base/ip.h"
#include "base/result.h"

#include <functional>
#include <memory>
#include <thread>
#include <vector>

namespace neuwerk::steering {

class FallbackListener {
public:
	// It runs on the listener's own thread.
	using OnReset = std::function<void(const Endpoint &client, const Endpoint &destination)>;

	[[nodiscard]] static Result<std::unique_ptr<FallbackListener>> start(const std::string &bpffs,
									     OnReset on_reset);
	FallbackListener(std::vector<Fd> listeners, OnReset on_reset);

private:
	void run(const std::stop_token &stop) const;

	std::vector<Fd> listeners_;
	OnReset on_reset_;
	std::jthread thread_;
};

} // namespace neuwerk::steering
