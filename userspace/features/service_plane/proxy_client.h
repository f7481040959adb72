// Calls neuwerk-proxy over its Unix socket.
#pragma once

#include "base/result.h"
#include "neuwerk/v1/proxy.pb.h"

#include <functional>
#include <memory>

namespace neuwerk::daemon {

class ProxyClient {
public:
	explicit ProxyClient(const std::string &socket);
	~ProxyClient();

	// `take` gets each batch on a thread of the client, which reconnects when the proxy restarts. Later
	// calls do nothing.
	void watch(const std::function<void(v1::ProxyBatch &)> &take);

	// These fail with unavailable if the proxy does not answer in time.
	[[nodiscard]] Result<v1::ProxyStatus> status();
	[[nodiscard]] Result<v1::ProxyStatus> configure(const v1::ProxySettings &settings);
	[[nodiscard]] Result<v1::ProxyStatus> set_blocks(const v1::ProxyBlocks &blocks);
	// Empty if the proxy does not answer.
	[[nodiscard]] v1::AdmissionStatus admission();
	// A lost answer makes its query time out in the proxy.
	void answer(const v1::ProxyAnswers &answers);

private:
	struct Channel;
	std::unique_ptr<Channel> channel_;
};

} // namespace neuwerk::daemon
