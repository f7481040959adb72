// Reads the poller's status, flows and events over <run>/dataplane.sock.
#pragma once

#include "base/result.h"
#include "dataplane/events/events.h"
#include "neuwerk/v1/dataplane.pb.h"

#include <functional>
#include <memory>
#include <string>

namespace grpc {
class Channel;
}

namespace neuwerk::daemon {

[[nodiscard]] std::shared_ptr<grpc::Channel> open_poller_channel(const std::string &socket);

class PollerLink {
public:
	virtual ~PollerLink() = default;
	// Both fail with unavailable when no poller answers.
	[[nodiscard]] virtual Result<v1::StatusReply> status() = 0;
	// Hands over each flow until `take` returns false.
	[[nodiscard]] virtual Result<> list_flows(const v1::ListFlowsRequest &question,
						  const std::function<bool(const v1::Flow &)> &take) = 0;
};

// Safe from every thread.
class PollerClient final : public PollerLink {
public:
	explicit PollerClient(const std::string &socket);
	~PollerClient() override;

	[[nodiscard]] Result<v1::StatusReply> status() override;
	[[nodiscard]] Result<> list_flows(const v1::ListFlowsRequest &question,
					  const std::function<bool(const v1::Flow &)> &take) override;

	// Starts a thread that passes every event to `take` until destruction, and reconnects when the poller
	// restarts. It calls `wanted` for each batch.
	void watch(std::function<dataplane::FlowEvents()> wanted, dataplane::TakeEvent take,
		   dataplane::IsWatched is_watched = {});
	// The same for undecoded batches. Call only one of the two.
	void watch_batches(std::function<void(v1::EventBatch &)> take);

private:
	struct State;
	std::unique_ptr<State> state_;
};

} // namespace neuwerk::daemon
