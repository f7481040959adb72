// Reads what may change while the proxy runs: the CA files, and the password and addresses of the parent
// proxy.
#pragma once

#include "base/clock.h"
#include "features/service_plane/proxy_config.h"
#include "neuwerk/v1/proxy.pb.h"

#include <mutex>

namespace neuwerk::daemon {

// What cannot be read keeps its last value.
class UpstreamReader {
public:
	static constexpr Duration read_period = std::chrono::seconds(1),
				  lookup_period = std::chrono::seconds(30);

	struct Dependencies {
		const ProxyConfig &config;
		const Clock &clock;
		std::function<Result<std::string>(const std::string &name)> find_secret;
		std::function<Result<std::vector<Address>>(const std::string &host)> look_up;
	};
	explicit UpstreamReader(Dependencies dependencies);

	[[nodiscard]] v1::ProxyUpstream read();    // It blocks. One thread calls it.
	[[nodiscard]] std::string problem() const; // of the last read; safe from every thread

private:
	[[nodiscard]] Result<> read_password();
	[[nodiscard]] Result<> look_up_parent();

	const Dependencies deps_;
	v1::ProxyUpstream last_;
	Instant lookup_due_{};
	mutable std::mutex mutex_; // for problem_
	std::string problem_;
};

} // namespace neuwerk::daemon
