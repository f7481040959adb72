// Serves the proxy's flows and their events through the interface of the poller, dataplane.proto.
#pragma once

#include "dataplane/events/backlog.h"
#include "proxy/engine.h"

namespace grpc {
class Service;
}

namespace neuwerk::proxy {

// Adds the event flow_started or flow_ended.
void add_flow_event(dataplane::Backlog &backlog, const FlowRecord &flow);

// Status has only the admission, and ListFlows takes no filter.
[[nodiscard]] std::unique_ptr<grpc::Service> make_flow_service(const Flows &flows,
							       dataplane::Backlog &backlog);

} // namespace neuwerk::proxy
