// Tests the lifecycle of a data plane's intermediate under a manual clock.
#include "features/interception_ca/intermediates.h"

#include "base/temporary_directory.h"
#include "base/crypto/pki.h"

#include <doctest/doctest.h>

#include <filesystem>

namespace neuwerk::interception {

namespace {

constexpr std::int64_t start_s = 1'800'000'000;

struct DataPlane {
	static Authority root(std::int64_t lifetime_s = 3650 * day_s)
	{
		const auto made = crypto::create_ca("Root", {start_s - day_s, start_s + lifetime_s}).value();
		return Authority::read(made.certificate_pem, made.key_pem).value();
	}
	void restart()
	{
		renewer = std::make_unique<IntermediateRenewer>(files, clock, path);
	}
	void pass(std::int64_t time_s)
	{
		now_s += time_s;
		clock.advance(std::chrono::seconds(time_s));
	}
	[[nodiscard]] v1::IntermediateAnswer answer_to(const std::string &csr, const std::string &name) const
	{
		v1::IntermediateRequest request;
		request.set_node_id(std::string(128, 'n'));
		request.set_request(csr);
		v1::IntermediateAnswer answer;
		answer.set_ca_fingerprint(name);
		const auto chain = sign_request(ca, request, now_s + control_plane_ahead_s);
		if (chain)
			answer.set_chain_pem(*chain);
		else
			answer.set_refusal(chain.error().what);
		return answer;
	}
	// Returns whether the data plane asked.
	bool talk(const std::string &name = "one", bool is_cut_off = false)
	{
		const auto csr = renewer->tick({name, is_cut_off}, now_s);
		if (csr)
			renewer->receive(answer_to(*csr, name), now_s);
		return csr.has_value();
	}
	[[nodiscard]] std::string key() const
	{
		const auto &held = renewer->held();
		return held && held->authority.check_valid_at(now_s) ? held->authority.key_pem : "";
	}
	[[nodiscard]] bool warns_of(std::string_view words) const
	{
		return renewer->warning(now_s).contains(words);
	}

	TemporaryDirectory directory;
	std::string path = directory.path() + "/interception.key";
	SystemFiles files;
	ManualClock clock;
	std::int64_t now_s = start_s, control_plane_ahead_s = 0;
	Authority ca = root();
	std::unique_ptr<IntermediateRenewer> renewer =
		std::make_unique<IntermediateRenewer>(files, clock, path);
};

} // namespace

TEST_CASE_FIXTURE(DataPlane, "an intermediate has its own key, signs no further CA, and is renewed daily")
{
	REQUIRE(talk());
	const Authority held = renewer->held().value_or(IntermediateRenewer::Held{"", ca}).authority;
	CHECK(held.key_pem != ca.key_pem);
	CHECK(held.served_chain_pem() == held.chain.front().pem);
	CHECK(crypto::check_signed_by(held.chain.front().pem, ca.chain.front().pem, now_s));
	CHECK(held.check_usable());
	CHECK_FALSE(held.check_allows_intermediates());
	CHECK(held.validity().until_s == now_s + 7 * day_s);
	pass(day_s - 1);
	CHECK_FALSE(talk());
	pass(1);
	CHECK(talk());
	CHECK(key() != held.key_pem);
	CHECK(renewer->warning(now_s).empty());
}

TEST_CASE_FIXTURE(DataPlane, "without a control plane it lasts six days across restarts, and warns before")
{
	REQUIRE(talk());
	const std::string first = key();
	CHECK(std::filesystem::status(path).permissions() == std::filesystem::perms(0600));
	pass(day_s); // The control plane fails just before the renewal.
	restart();
	CHECK_FALSE(renewer->tick({}, now_s));
	CHECK(renewer->warning(now_s).empty());
	pass(6 * day_s);
	restart();
	CHECK(key() == first);
	CHECK(warns_of("expires at"));
	pass(1);
	CHECK(key().empty());
	CHECK(warns_of("expired at"));
	CHECK(talk());
	CHECK_FALSE(key().empty());
}

TEST_CASE_FIXTURE(DataPlane, "after a change of the CA the old intermediate serves until the new one arrives")
{
	REQUIRE(talk());
	const std::string first = key();
	const std::string csr = renewer->tick({"two"}, now_s).value_or("");
	renewer->receive(answer_to(csr, "one"), now_s); // from a member that lags
	CHECK(key() == first);
	CHECK(warns_of("no intermediate of the active CA"));
	renewer->receive(answer_to(csr, "two"), now_s);
	CHECK(key() != first);
	CHECK(renewer->warning(now_s).empty());
}

TEST_CASE_FIXTURE(DataPlane, "only a parent that is not cut off can replace or delete a valid intermediate")
{
	REQUIRE(talk());
	const std::string first = key();
	CHECK_FALSE(talk("", true));
	CHECK_FALSE(talk("older", true));
	CHECK(key() == first);
	pass(day_s);
	CHECK(talk("one", true));
	CHECK_FALSE(talk(""));
	CHECK(key().empty());
	CHECK_FALSE(std::filesystem::exists(path));
	CHECK(renewer->warning(now_s).empty());
}

TEST_CASE_FIXTURE(DataPlane, "a refused or useless answer is reported, and the requests slow down")
{
	std::string_view expected;
	SUBCASE("a path length of 0")
	{
		ca.chain.front().path_length = 0;
		expected = "path length";
	}
	SUBCASE("a clock that is days behind")
	{
		control_plane_ahead_s = 3 * day_s;
		expected = "is not valid before";
	}
	int request_count = 0;
	for (int time_s = 0; time_s < 3600; time_s += 5, pass(5))
		request_count += talk() ? 1 : 0;
	CHECK(request_count == 17);
	CHECK(key().empty());
	CHECK(warns_of(expected));
}

TEST_CASE_FIXTURE(DataPlane, "a certificate for another key is not taken")
{
	REQUIRE(renewer->tick({"one"}, now_s));
	const std::string other = crypto::generate_private_key(crypto::KeyType::p256);
	renewer->receive(answer_to(crypto::create_request(other, {}).value(), "one"), now_s);
	CHECK(key().empty());
	CHECK(warns_of("does not match the private key"));
	CHECK(answer_to("not a request", "one").chain_pem().empty());
}

TEST_CASE_FIXTURE(DataPlane, "an intermediate ends with its CA")
{
	ca = root(2 * day_s);
	REQUIRE(talk());
	CHECK_FALSE(talk());
	CHECK(warns_of("rotate it"));
	pass(2 * day_s + 1);
	CHECK(talk());
	CHECK(key().empty());
}

TEST_CASE_FIXTURE(DataPlane, "a damaged or newer file is replaced, and a failed save is repeated")
{
	REQUIRE(write_whole(files, path, "{"));
	restart();
	CHECK(warns_of("cannot load"));
	REQUIRE(write_whole(files, path, R"({"format": 2})"));
	restart();
	CHECK(warns_of("format 2"));
	std::filesystem::remove_all(directory.path());
	CHECK(talk());
	const std::string first = key();
	CHECK_FALSE(first.empty());
	CHECK(warns_of("cannot save"));
	REQUIRE(make_directories(directory.path()));
	pass(5);
	CHECK_FALSE(talk());
	restart();
	CHECK(key() == first);
}

} // namespace neuwerk::interception
