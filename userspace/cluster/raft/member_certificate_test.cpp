// Certificates of whole members over years: another CA under way, nodes that were away, and a cluster that
// was off.
#include "cluster/pki/certificate_service.h"

#include "cluster/raft/member_fixture.h"

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

struct Years : Lab {
	Years()
	{
		must_start(1);
		must_start(2, {seed(1)});
		must_start(3, {seed(1)});
		await_voters(3);
		for (const int number : {1, 2, 3})
			await([&] { return members[number]->has_records(); });
	}
	std::vector<std::string> authorities(int number)
	{
		return certificates_in((**members[number]->store().get(key::ca_certificate)).value);
	}
	// On whoever leads.
	void must_rotate(std::string_view how)
	{
		await([&] {
			return bool(members[leader()]->administration().ca_rotate(std::string(how), "test"));
		});
	}
	// Every running member trusts `ca` alone and shows a certificate by it.
	void await_only(const std::string &ca)
	{
		for (const auto &[number, _] : members)
			await([&, number = number] {
				const auto tls = load_tls(files, directory + "/" + std::to_string(number) +
									 "/cluster/tls");
				return tls && *tls && (*tls)->ca_pem == ca &&
				       report_of(**tls).issuer == fingerprint_of(ca);
			});
	}
	void must_talk()
	{
		for (const auto &[from, _] : members)
			for (const auto &[to, _] : members)
				if (from != to)
					await([&, from = from, to = to] { return bool(forward(from, to)); });
	}
};

} // namespace

TEST_SUITE_BEGIN("members" * doctest::skip(testing::is_under_tsan));

TEST_CASE("the CA is replaced under three members, although the leader ends in the middle and comes back")
{
	Years lab;
	const std::string old_ca = lab.authorities(1).at(0);
	const int stopped = lab.leader();
	lab.must_rotate("");
	lab.members.erase(stopped);
	lab.must_write(lab.leader(), "during");
	CHECK(lab.authorities(lab.leader()).size() == 2); // it waits for who is away
	lab.must_start(stopped);
	Lab::await([&] {
		return lab.authorities(stopped).size() == 1 && lab.authorities(stopped)[0] != old_ca;
	});
	lab.await_only(lab.authorities(stopped)[0]);
	lab.must_talk();
	lab.must_write(stopped, "after");
}

TEST_CASE("a member that comes back at another address tells it by its token")
{
	Years lab;
	lab.leader_silence = std::chrono::milliseconds(200);
	const int away = lab.leader() == 3 ? 2 : 3;
	lab.members.erase(away);
	lab.ports.erase(away);
	lab.must_start(away);
	lab.must_talk();
	lab.must_write(away, "after");
}

TEST_CASE("who was away while the CA was replaced comes back by its token")
{
	Years lab;
	lab.leader_silence = std::chrono::milliseconds(200);
	const std::string old_ca = lab.authorities(1).at(0);
	const int away = lab.leader() == 3 ? 2 : 3;
	const auto identity = lab.members[away]->identity();
	lab.members.erase(away);
	lab.must_rotate("");
	lab.must_rotate(without_missing); // once the others trust it
	Lab::await([&] { return lab.authorities(1).size() == 1 && lab.authorities(1)[0] != old_ca; });
	lab.await_only(lab.authorities(1)[0]);
	lab.must_write(1, "without/it");
	lab.must_start(away);
	Lab::await([&] { return lab.has(away, "without/it"); });
	CHECK(lab.members[away]->identity().raft_id == identity.raft_id);
	lab.await_only(lab.authorities(1)[0]);
	lab.must_talk();
}

TEST_CASE("a cluster whose certificates all ended while it was off leads itself again; who was evicted does "
	  "not")
{
	Years lab;
	const int evicted = lab.leader() == 3 ? 2 : 3;
	const int other = 5 - evicted;
	const std::string evicted_id = lab.id(evicted);
	lab.end_with_certificate(evicted); // its records still call it a member, and hold the root key
	lab.must_remove(evicted_id, true);
	for (const int number : {1, other})
		Lab::await([&] { return !lab.members[number]->raft_id_of(evicted_id); });
	lab.end_with_certificate(1);
	lab.end_with_certificate(other);

	lab.must_start(evicted);
	Lab::await([&] { return lab.members[evicted]->certificate_ends_s() > std::time(nullptr); });
	lab.must_start(1);
	lab.must_start(other);
	lab.must_write(1, "after/months");
	Lab::await([&] { return lab.has(other, "after/months"); });
	// The leader signs others, which the records know.
	for (const int number : {1, other})
		Lab::await([&] {
			return lab.members[number]->certificate_ends_s() > std::time(nullptr) + own_life_s;
		});
	const auto refused = lab.forward(evicted, 1);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().what.find("which is no member here") != std::string::npos);
	CHECK_FALSE(lab.has(evicted, "after/months"));
}

TEST_SUITE_END();
