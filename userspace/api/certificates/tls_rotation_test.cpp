// Tests the rotation of the API's CA, with openssl as the client.
#include "api/certificates/tls_fixture.h"

#include "api/certificates/ca_records.h"
#include "base/crypto/ca_chain.h"

using namespace neuwerk;
using namespace neuwerk::api;

namespace {

Result<std::string> rotate(Site &site)
{
	state::Session session(*site.store, "test");
	return rotate_api_ca(*site.store, session, sealing);
}

bool is_accepted_with(const Site &site, const std::string &ca)
{
	const std::string published = site.content("ca.crt");
	site.write("ca.crt", ca);
	const bool is_accepted = site.verifies("-untrusted " + site.path("node.crt"));
	site.write("ca.crt", published);
	return is_accepted;
}

} // namespace

TEST_CASE("clients of the new CA and of the four before it accept the renewed certificate")
{
	Site site;
	REQUIRE(site.prepare());
	std::vector<std::string> authorities{site.content("ca.crt")};
	for (int count = 0; count < 5; count++) {
		authorities.push_back(rotate(site).value());
		REQUIRE(site.renew());
		CHECK(site.content("ca.crt") == authorities.back());
	}
	CHECK_FALSE(is_accepted_with(site, authorities[0]));
	for (std::size_t i = 1; i < authorities.size(); i++)
		CHECK(is_accepted_with(site, authorities[i]));

	const std::string certificate = site.content("node.crt");
	REQUIRE(site.prepare());
	CHECK(site.content("node.crt") == certificate);
}

TEST_CASE("a client of the new CA refuses a certificate of the former one")
{
	Site site;
	REQUIRE(site.prepare());
	CHECK_FALSE(is_accepted_with(site, rotate(site).value()));
}

TEST_CASE("a rotation that would lock clients out is refused")
{
	Site site;
	CHECK(rotate(site).error().kind == ErrorKind::conflict);

	const std::string key = crypto::generate_private_key(crypto::KeyType::p256);
	const crypto::Issued limited{crypto::issue_intermediate(make_ca(site, "root"),
								crypto::public_key_of(key).value(), "limited",
								crypto::for_ever)
					     .value(),
				     key};
	REQUIRE(site.store->write({ca_records(http_ca, limited, sealing).value(), "test"}));
	CHECK(rotate(site).error().what.contains("path length"));
	CHECK(site.store->get(http_ca.certificate).value().value().value == limited.certificate_pem);
}
