// Serves packet captures to administrators, one at a time.
//
// A client starts a capture and then polls for the file. Unlike a stream, such requests can be routed over a
// fabric, and a client that stops the capture still gets the end of the file.
#pragma once

#include "api/http/routes.h"
#include "controller/component/context.h"

#include <condition_variable>
#include <thread>

namespace neuwerk::capture {
class Session;
struct Request;
} // namespace neuwerk::capture

namespace neuwerk::daemon {

class PolicyComponent;

class Capture final : public Component {
public:
	using Dependencies = Needs<PolicyComponent>;
	static constexpr std::chrono::milliseconds drain_period{10}, poll_timeout{250};
	static constexpr std::uint64_t kept_s = 60; // of an ended capture, after its last read

	Capture(Context &context, PolicyComponent &policy);
	~Capture() override;

	void drain() override;
	void stop() override;
	void add_routes(api::Routes &routes, api::Services &services) override;

private:
	[[nodiscard]] Result<api::Response> start_capture(const api::Call &call);
	[[nodiscard]] Result<api::Response> read_capture(const api::Call &call);
	[[nodiscard]] Result<api::Response> stop_capture(const api::Call &call);
	[[nodiscard]] Result<> release_previous();
	[[nodiscard]] Result<std::unique_ptr<capture::Session>> open_session(const capture::Request &request);
	[[nodiscard]] Result<> check_id(const api::Call &call) const;
	void run(const std::stop_token &stop);
	[[nodiscard]] std::uint64_t now_ns() const;

	Context &context_;
	PolicyComponent &policy_;
	std::atomic<bool> is_draining_ = false;
	std::mutex start_mutex_; // for the thread; it is locked before mutex_
	std::mutex mutex_;       // for the next three members
	std::unique_ptr<capture::Session> session_;
	std::string id_, owner_;
	std::condition_variable advanced_;
	std::jthread thread_; // runs only while there is a session
};

} // namespace neuwerk::daemon
