// Serves the replay of the history against a draft.
//
// Each request does one short step, and the client asks for the next. A client therefore cancels a replay by
// not asking again, and no work outlasts it.
#pragma once

#include "api/handling/services.h"
#include "controller/component/context.h"

#include <list>
#include <mutex>

namespace neuwerk::replay {
class Run;
}

namespace neuwerk::daemon {

class Dns;
class History;
class Status;

class Replay final : public Component {
public:
	using Dependencies = Needs<Status, History, Dns>;
	static constexpr std::size_t paused_replay_limit_count = 8; // Each holds two compiled policies.
	static constexpr Duration pause_timeout = std::chrono::seconds(30);

	Replay(Context &context, Status &status, History &history, Dns &dns)
	    : context_(context), status_(status), history_(history), dns_(dns)
	{
	}

	Result<> start(Phase phase) override;
	void add_routes(api::Routes &routes, api::Services &services) override;

private:
	struct Paused {
		std::string token, owner;
		std::shared_ptr<replay::Run> run;
		Instant expires;
	};

	[[nodiscard]] api::Response answer(api::Services &services, const api::Call &call);
	[[nodiscard]] Result<std::shared_ptr<replay::Run>> begin(api::Services &services,
								 const api::Call &call);
	[[nodiscard]] Result<std::shared_ptr<replay::Run>> resume(const std::string &token,
								  const api::Call &call);
	[[nodiscard]] std::string pause(std::shared_ptr<replay::Run> run, const api::Call &call);

	Context &context_;
	Status &status_;
	History &history_;
	const Dns &dns_;
	std::mutex mutex_;
	std::list<Paused> paused_; // the oldest first
};

} // namespace neuwerk::daemon
