// Edits the list of readiness checks.
#include "controller/component/component.h"

#include <algorithm>

namespace neuwerk::daemon {

void set_check(Checks &checks, Check check)
{
	if (const auto found = std::ranges::find(checks, check.name, &Check::name); found != checks.end())
		*found = std::move(check);
	else
		checks.push_back(std::move(check));
}

} // namespace neuwerk::daemon
