// Provides events and wiretap reports to the API as streams of server-sent events.
#pragma once

#include "api/handling/diagnostics_query.h"
#include "controller/diagnosis/event_hub.h"
#include "telemetry/findings/observe.h"

#include <memory>

namespace neuwerk::daemon {

// Sends each v1::Event as `data: {…}`. The stream begins with a comment that confirms the subscription. `hub`
// must outlive it.
[[nodiscard]] std::shared_ptr<api::StreamSource> event_stream(EventHub &hub);

// Sends the JSON of each flow report that passes `wanted`, as `event: flow` or `event: flow_end`. The stream
// ends when `hub` closes.
[[nodiscard]] std::shared_ptr<api::StreamSource>
wiretap_stream(EventHub &hub, std::shared_ptr<observe::Observer::WiretapFeed> feed,
	       api::WiretapFilter wanted);

} // namespace neuwerk::daemon
