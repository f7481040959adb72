// Adds a warning to each response of a route whose feature does not exist.
#include "api/all_routes.h"

#include <algorithm>
#include <array>
#include <utility>

namespace neuwerk::api {

namespace {

struct Unimplemented {
	std::string_view path_prefix;
	std::string_view warning;
};

constexpr std::string_view no_threat_intel = "threat intelligence is not implemented: no feed is fetched, "
					     "and these settings have no effect";
constexpr std::array unimplemented{
	Unimplemented{"/api/v1/settings/threat-intel", no_threat_intel},
	Unimplemented{"/api/v1/threats/", no_threat_intel},
	Unimplemented{"/api/v1/integrations",
		      "Kubernetes sources are not implemented: an integration is stored, but has no effect"}};

} // namespace

void warn_of_unimplemented(Routes &routes)
{
	for (Route &route : routes) {
		const auto found = std::ranges::find_if(unimplemented, [&](const Unimplemented &each) {
			return route.path.starts_with(each.path_prefix);
		});
		if (found == unimplemented.end())
			continue;
		route.handle = [handle = std::move(route.handle),
				warning = found->warning](const Call &call) {
			Response response = handle(call);
			if (response.status < 400)
				response.headers.emplace_back("X-Neuwerk-Warning", warning);
			return response;
		};
	}
}

} // namespace neuwerk::api
