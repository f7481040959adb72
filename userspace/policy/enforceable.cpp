// Refuses what the dataplane cannot enforce yet, so that nothing is accepted and then ignored.
#include "policy/policy.h"

#include "base/text.h"
#include "policy/document.h"

namespace neuwerk::policy {

Result<> enforceable(const model::Policy &policy)
{
	for (const model::SourceGroup &group : policy.source_groups) {
		if (!group.sources.kubernetes.empty())
			return fail(
				ErrorKind::invalid_argument,
				text("group ", quoted(group.id), ": sources.kubernetes is not enforced yet"));
	}
	return {};
}

} // namespace neuwerk::policy
