// Creates the components of neuwerkd, and lists their config sections.
#pragma once

#include "controller/component/context.h"
#include "controller/config/config.h"

namespace neuwerk::daemon {

class ApiListeners;
class Drain;
class PolicyComponent;

// The start and the stop themselves need these.
struct CoreComponents {
	PolicyComponent &policy;
	ApiListeners &listeners;
	Drain &drain;
};
CoreComponents create_components(Registry &registry, Context &context);

[[nodiscard]] ConfigSections config_sections();

} // namespace neuwerk::daemon
