// Compares two nodes by values that change rarely, so that both come to the same result.
#include "controller/modes/leaderless/seniority.h"

#include "neuwerk/v1/leaderless.pb.h"

#include <algorithm>
#include <tuple>

namespace neuwerk::daemon {

namespace {

auto precedence_of(const Seniority &node)
{
	const bool is_established = node.members.size() > 1;
	return std::tuple(node.up_count, is_established, is_established && node.is_serving, !node.is_new,
			  node.is_preferred, ~node.joined_ms, node.id);
}

} // namespace

std::string Seniority::encode() const
{
	v1::leaderless::Introduction out;
	out.set_id(id);
	for (const leaderless::Id member : members)
		if (member == id || static_cast<std::size_t>(out.members_size()) < member_limit_count)
			out.add_members(member);
	out.set_up_count(static_cast<std::uint32_t>(up_count));
	out.set_is_serving(is_serving);
	out.set_is_preferred(is_preferred);
	out.set_is_new(is_new);
	out.set_joined_ms(joined_ms);
	out.set_has_policy(has_policy);
	out.set_has_revisions(has_revisions);
	out.set_is_competing(is_competing);
	return out.SerializeAsString();
}

std::optional<Seniority> Seniority::decode(const std::string &bytes)
{
	v1::leaderless::Introduction in;
	if (bytes.empty() || !in.ParseFromString(bytes))
		return std::nullopt;
	return Seniority{.id = in.id(),
			 .members = {in.members().begin(), in.members().end()},
			 .up_count = in.up_count(),
			 .is_serving = in.is_serving(),
			 .is_preferred = in.is_preferred(),
			 .is_new = in.is_new(),
			 .joined_ms = in.joined_ms(),
			 .has_policy = in.has_policy(),
			 .has_revisions = in.has_revisions(),
			 .is_competing = in.is_competing()};
}

Meeting decide_meeting(const Seniority &own, leaderless::Id member, const std::optional<Seniority> &theirs)
{
	if (!theirs) // Only a release that is too old sends none. It could misread the records.
		return Meeting::wait;
	const auto is_known = [&](leaderless::Id id) { return own.members.contains(id); };
	if (is_known(member) || std::ranges::any_of(theirs->members, is_known))
		return Meeting::exchange;
	if (precedence_of(own) < precedence_of(*theirs))
		return own.is_competing && theirs->has_policy ? Meeting::yield_first : Meeting::exchange;
	if (own.has_policy && theirs->is_competing)
		return Meeting::wait;
	return own.has_policy && !own.has_revisions && theirs->has_revisions ? Meeting::keep_first
									     : Meeting::exchange;
}

} // namespace neuwerk::daemon
