// Checks that the hellos of two members are compatible.
#include "cluster/raft/transport/hello.h"

#include "base/previous_release.h"
#include "base/text.h"

#include <algorithm>

namespace neuwerk::cluster {

Result<> check_hello(const Hello &theirs, const Hello &ours, consensus::NodeId certified)
{
	const auto differ = [](std::string_view what, const auto &their, const auto &our) {
		return fail(ErrorKind::conflict,
			    text("hello: ", what, " differs: ", their, " from the peer, ", our, " here"));
	};
	// A release speaks its own version and the one before.
	if (std::max(theirs.protocol_version, ours.protocol_version) -
		    std::min(theirs.protocol_version, ours.protocol_version) >
	    1)
		return differ("protocol version", theirs.protocol_version, ours.protocol_version);
	if (theirs.feature_level < previous_release_level)
		return fail(ErrorKind::conflict, too_old_message(text("hello: a member with feature level ",
								      theirs.feature_level)));
	if (theirs.cluster_id != ours.cluster_id)
		return differ("cluster id", theirs.cluster_id, ours.cluster_id);
	if (theirs.from != certified)
		return fail(ErrorKind::conflict, text("hello: raft id differs: the peer says ", theirs.from,
						      ", its certificate names ", certified));
	if (theirs.to != ours.from)
		return differ("raft id of the receiver", theirs.to, ours.from);
	return {};
}

} // namespace neuwerk::cluster
