// Tests which versions the follower writes, with a history and a server in memory.
#include "features/policy_source/follower.h"

#include "controller/config/section.h"

#include <doctest/doctest.h>

namespace neuwerk::policy_source {

namespace {

using namespace std::chrono_literals;
using Texts = std::vector<std::string>;

// Documents that start with "bad" are invalid.
struct FakeCluster {
	ManualClock clock;
	std::vector<api::PolicyRecord> history;
	bool has_quorum = true;
	int attempt_count = 0;

	Result<> write(const api::PolicyWrite &write)
	{
		attempt_count++;
		if (write.document.starts_with("bad"))
			return fail(ErrorKind::invalid_argument, "invalid");
		if (!has_quorum)
			return fail(ErrorKind::unavailable, "no leader");
		if (write.expected_revision.value_or(history.size()) != history.size())
			return fail(ErrorKind::conflict, "another revision");
		history.insert(history.begin(), {.revision = history.size() + 1,
						 .document = std::string(write.document),
						 .source = write.source,
						 .request = write.request});
		return {};
	}
	void edit(std::string_view document)
	{
		REQUIRE(write({.document = document}));
	}
	[[nodiscard]] Texts documents() const
	{
		Texts all;
		for (const api::PolicyRecord &record : history)
			all.insert(all.begin(), record.document);
		return all;
	}
};

// The ETag of its server is the content.
struct FakeMember {
	FakeCluster &cluster;
	std::string url = "https://server.test/p";
	Download served{"a", "", 100};
	Peers peers = {};
	int download_count = 0;
	std::function<void()> during_download = [] {};
	Follower follower{{.url = url},
			  {cluster.clock, [this](const std::string &etag) { return get(etag); },
			   [this] { return cluster.history; },
			   [this](std::uint64_t revision) {
				   return cluster.history.at(cluster.history.size() - revision);
			   },
			   [this](const api::PolicyWrite &write) { return cluster.write(write); },
			   [this] { return peers; }}};

	Download get(const std::string &etag)
	{
		std::exchange(during_download, [] {})();
		if (!etag.empty() && etag == served.document)
			return {std::nullopt, etag};
		download_count++;
		return {served.document, served.document.value_or(""), served.modified_s};
	}
	Poll poll(int count = 1)
	{
		while (--count > 0)
			(void)follower.poll();
		return follower.poll();
	}
	Poll serve(const std::string &document, std::int64_t modified_s, int poll_count = 1)
	{
		served = {document, "", modified_s};
		return poll(poll_count);
	}
};

Result<SourceConfig> parse_source(const std::string &keys)
{
	static constexpr daemon::ConfigSection section{config_keys};
	static constexpr std::array sections{&section};
	return daemon::parse_config("version: 1\nbootstrap: {data_interface: eth0}\npolicy: {" + keys + "}",
				    {}, sections)
		.transform([](const daemon::Config &config) { return config.of<SourceConfig>(); });
}

} // namespace

TEST_CASE("the document replaces an existing policy once, and an edit stays until the next version")
{
	FakeCluster cluster;
	FakeMember one{cluster}, later{cluster};
	cluster.edit("old");
	CHECK(one.poll(3).outcome == Outcome::unchanged);
	CHECK(one.download_count == 1);
	cluster.edit("edit");
	CHECK(one.poll(20).matching_revision == 0);
	CHECK(later.poll(20).outcome == Outcome::unchanged);
	cluster.edit("a");
	CHECK(one.poll().matching_revision == 4);
	one.serve("b", 200);
	later.serve("b", 200);
	CHECK(cluster.documents() == Texts{"old", "a", "edit", "a", "b"});
}

TEST_CASE("status 304 does not hide a rejected document, which is tried again later")
{
	FakeCluster cluster;
	FakeMember one{cluster};
	CHECK(one.serve(" \n", 50).error == "the document is empty");
	CHECK(one.poll().pause == Follower::first_retry);
	CHECK(one.serve("bad", 100, 5).error == "invalid");
	CHECK(cluster.attempt_count == 1);
	cluster.clock.advance(Follower::etag_lifetime);
	CHECK(one.poll(5).error == "invalid");
	CHECK(cluster.attempt_count == 2);
}

TEST_CASE("a version that could not be stored is written when the quorum returns")
{
	FakeCluster cluster;
	FakeMember one{cluster};
	cluster.has_quorum = false;
	CHECK(one.poll(3).error == "no leader");
	cluster.has_quorum = true;
	CHECK(one.poll().outcome == Outcome::applied);
}

TEST_CASE("a replaced version returns only with a later time or at a reload")
{
	FakeCluster cluster;
	FakeMember one{cluster}, restarted{cluster};
	one.poll();
	one.serve("b", 200);
	CHECK(restarted.poll(30).outcome == Outcome::failed);
	CHECK(cluster.documents() == Texts{"a", "b"});
	SUBCASE("uploaded again, with the same ETag")
	{
		restarted.serve("a", 300);
	}
	SUBCASE("reload")
	{
		restarted.follower.force();
		restarted.poll();
	}
	CHECK(cluster.documents() == Texts{"a", "b", "a"});
}

TEST_CASE("a reload keeps an edit until the document is new")
{
	FakeCluster cluster;
	FakeMember one{cluster}, lagging{cluster};
	one.poll();
	one.serve("b", 200);
	cluster.edit("closed");
	for (FakeMember *member : {&one, &lagging}) {
		member->follower.force();
		CHECK(member->poll(30).loaded_revision == 2);
	}
	CHECK(cluster.documents() == Texts{"a", "b", "closed"});
	one.serve("c", 300);
	CHECK(cluster.documents().back() == "c");
}

TEST_CASE("without Last-Modified, alternating answers and a lagging mirror undo nothing")
{
	FakeCluster cluster;
	FakeMember one{cluster}, lagging{cluster};
	one.serve("a", 0);
	lagging.serve("a", 0);
	for (int i = 0; i < 20; i++) {
		one.serve("b", 0);
		one.serve("a", 0, 3);
		lagging.poll();
	}
	one.serve("b", 0);
	CHECK(one.serve("a", 0, Follower::hold_poll_count).outcome == Outcome::waiting);
	CHECK(cluster.documents() == Texts{"a", "b"});
	CHECK(one.poll().outcome == Outcome::applied);
}

TEST_CASE("a time in the future does not block later versions for ever")
{
	FakeCluster cluster;
	FakeMember one{cluster};
	one.serve("a", 9000);
	CHECK(one.serve("b", 200, Follower::hold_poll_count + 1).outcome == Outcome::applied);
}

TEST_CASE("a slow download does not replace what another member has loaded meanwhile")
{
	FakeCluster cluster;
	FakeMember slow{cluster}, fast{cluster};
	slow.during_download = [&] { fast.serve("b", 0); };
	CHECK(slow.serve("a", 0).outcome == Outcome::waiting);
	CHECK(cluster.documents() == Texts{"b"});
}

TEST_CASE("members with different URLs do not take turns")
{
	FakeCluster cluster;
	FakeMember one{cluster}, other{cluster, "https://other.test/p"};
	one.poll();
	other.serve("b", 50);
	CHECK(one.poll(30).error.ends_with("set the same policy.url on all members"));
	CHECK(cluster.documents() == Texts{"a", "b"});
}

TEST_CASE("a leaderless member waits for those before it, and reloads a version that lost a conflict")
{
	FakeCluster cluster;
	FakeMember one{cluster};
	one.peers.rank = 2;
	CHECK(one.poll(2).pause == 4s);
	cluster.clock.advance(4s);
	CHECK(one.poll().outcome == Outcome::applied);
	one.serve("b", 200);
	cluster.clock.advance(33s);
	CHECK(one.poll().outcome == Outcome::waiting);
	cluster.clock.advance(1s);
	CHECK(one.poll().outcome == Outcome::applied);
	cluster.edit("winner");
	one.peers = {.lost_revisions = {2}};
	one.poll(2);
	CHECK(cluster.documents() == Texts{"a", "b", "winner", "b"});
}

TEST_CASE("format 1 of a stored version stays readable")
{
	api::PolicyRecord record{.source = "url",
				 .request = "url/1 0a 1b 1700000000 3f0c6a52-8a53-4f0e-9d0b-0c5d0e3a7b11"};
	CHECK(version_of(record) == Version{"0a", "1b", 1'700'000'000});
	record.source = "admin-api";
	CHECK_FALSE(version_of(record));
	CHECK_FALSE(version_of({.source = "url", .request = "url/2 0a 1b 1 x"}));
}

TEST_CASE("the keys refuse what cannot work, without repeating a secret")
{
	CHECK(parse_source("url: 'https://server.test/a@b?sig=secret'")->shown_url() ==
	      "https://server.test/a@b");
	for (const char *keys :
	     {"url: 'http://server.test/p?secret'", "url: 'https://user:secret@server.test/p'",
	      "url: server.test/p", "url: 'file:///etc/policy.yaml'", "url: 's3://bucket'",
	      "url: 's3://bucket/p', file: /p", "url: 's3://bucket/p', url_token_file: /t",
	      "url: 's3://bucket/p', poll_secs: 0",
	      "url: 'https://server.test/p', url_token_file: /t, url_credentials_file: /c"}) {
		const auto parsed = parse_source(keys);
		REQUIRE_FALSE_MESSAGE(parsed, keys);
		CHECK(parsed.error().what.starts_with("policy."));
		CHECK(!parsed.error().what.contains("secret"));
	}
}

} // namespace neuwerk::policy_source
