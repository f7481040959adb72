// A warrant holds for one node key, and for who accepts its signer.
#include "fabric/node/trust.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

TEST_CASE("a member is trusted by the same records or by event_acl, and not by a copied warrant")
{
	const auto signer = [](char secret) { return signer_of({"kid", std::string(32, secret)}); };
	const Trust ours(signer('a'), {}), twin(signer('a'), {}),
		theirs(signer('b'), {.signers = {signer('a').public_key}});
	const auto member_of = [](const Trust &trust, const std::string &key) {
		return fabric::Member{.public_key = key, .about = trust.about(key, "")};
	};
	CHECK(ours.trusts(member_of(twin, "key")));
	CHECK_FALSE(ours.trusts(member_of(theirs, "key")));
	CHECK(theirs.trusts(member_of(ours, "key")));
	CHECK(ours.is_accepted_by(member_of(theirs, "key")));
	CHECK_FALSE(theirs.is_accepted_by(member_of(ours, "key")));
	fabric::Member thief = member_of(twin, "key");
	thief.public_key = "another key";
	CHECK_FALSE(ours.trusts(thief));
	CHECK(Trust(signer('c'), {.accepts_all_signers = true}).trusts(thief));
}
