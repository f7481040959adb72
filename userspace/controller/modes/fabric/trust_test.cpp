// Tests that a warrant is valid only for one node key, and only on nodes that accept its signer.
#include "controller/modes/fabric/trust.h"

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

TEST_CASE("only the key of the records or sessions is trusted, and not by Raft members or data planes")
{
	Config config;
	config.gossip = {.caches = {{"data", "cache"}},
			 .records_fabric = "records",
			 .session_fabric = "sessions",
			 .routing_fabric = "routing"};
	for (const std::string name : {"records", "sessions", "cache", "routing"})
		CHECK(may_trust_key(config, name) == (name == "records" || name == "sessions"));
	Config member = config;
	member.cluster.emplace();
	CHECK_FALSE(may_trust_key(member, "sessions"));
	config.subscription.emplace();
	CHECK_FALSE(may_trust_key(config, "sessions"));
}

TEST_CASE("trust in the key is mutual, and an event_acl or the example key ends it")
{
	Trust first(crypto::generate_signing_key(), {}), second(crypto::generate_signing_key(), {}),
		limited(crypto::generate_signing_key(), {.has_event_acl = true});
	const auto trusts = [](Trust &receiver, const Trust &sender) {
		const fabric::Member member{.public_key = "key", .about = sender.about("key", "")};
		receiver.note_member(member.about);
		CHECK(receiver.accepts(sender.own().public_key) == receiver.trusts(member));
		CHECK(sender.is_accepted_by({.about = receiver.about("", "")}) == receiver.trusts(member));
		return receiver.trusts(member);
	};
	first.allow_key_trust(true);
	CHECK_FALSE(trusts(first, second));
	CHECK_FALSE(trusts(second, first));
	second.allow_key_trust(true);
	limited.allow_key_trust(true);
	CHECK(trusts(first, second));
	CHECK_FALSE(trusts(limited, first));
	second.note_ring({"another key", "NDJuIFxrRbWLp6tKhVzyqNs5H5fCK1Cl"});
	CHECK_FALSE(trusts(first, second));
	CHECK_FALSE(trusts(second, first));
}
