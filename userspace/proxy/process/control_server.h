// Serves proto/neuwerk/v1/proxy.proto on a Unix socket that only root can open.
#pragma once

#include "proxy/engine.h"
#include "proxy/process/flow_service.h"
#include "proxy/process/outbox.h"

namespace neuwerk::proxy {

class ControlServer {
public:
	struct Dependencies {
		Engine &engine;
		Outbox &outbox;
		dataplane::Backlog &backlog;
		std::string tag;
		Settings settings; // those that Configure does not set
		// The engine gets them with its first settings. Until then, connections wait in the backlog.
		std::vector<Fd> transparent_listeners, explicit_listeners;
		std::shared_ptr<SynSource> syns;                                  // may be null
		std::function<void(std::span<const std::string>)> on_upstream_ca; // when it has changed
	};

	explicit ControlServer(Dependencies dependencies);
	~ControlServer();

	// Replaces the socket. Calls wait until enable().
	[[nodiscard]] Result<> listen(const std::string &socket);
	void enable();
	// Blocks until the engine has its first settings.
	void await_settings() const;

private:
	class Service;
	std::unique_ptr<Service> service_;
};

} // namespace neuwerk::proxy
