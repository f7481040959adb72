// Refuses a client that keeps presenting a bad token: 20 failures in 60 s block it for 120 s (spec §5.2).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace neuwerk::identity {

// Safe from every thread.
class LoginLimiter {
public:
	static constexpr std::size_t bucket_limit_count = 4096;
	static constexpr int failure_limit_count = 20;
	explicit LoginLimiter(std::function<std::int64_t()> now_ms); // monotonic
	~LoginLimiter();
	[[nodiscard]] bool allows(const std::string &peer, std::string_view token);
	void failed(const std::string &peer, std::string_view token);
	void succeeded(const std::string &peer, std::string_view token);

private:
	struct State;
	std::unique_ptr<State> state_;
};

} // namespace neuwerk::identity
