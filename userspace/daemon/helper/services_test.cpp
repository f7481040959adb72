// Tests that the helper refuses whatever root's configuration does not name.
#include "daemon/helper/services.h"

#include "base/read_limit.h"
#include "base/temporary_directory.h"
#include "base/text.h"

#include <doctest/doctest.h>
#include <sys/socket.h>

#include <filesystem>

using namespace neuwerk;
using namespace neuwerk::daemon;
using namespace neuwerk::helper;

namespace {

// The data port does not exist, so that no request can change this host. All files count as the daemon's.
struct HelperFixture {
	HelperFixture()
	{
		for (const char *name : {"state", "run", "secrets", "etc"})
			REQUIRE(make_directories(at(name)));
		for (const char *name : {"etc/policy.yaml", "etc/other.yaml", "etc/shadow", "secrets/key"})
			REQUIRE(files.write_synced(at(name), name));
		write_config("etc/policy.yaml");
		config = read_config(files, at("etc/config.yaml"), {}).value();
		services.emplace(ConfigSource{at("etc/config.yaml"), {}, {}}, config,
				 Account{geteuid(), getegid()}, -1);
	}
	[[nodiscard]] std::string at(std::string_view name) const
	{
		return text(folder.path(), '/', name);
	}
	void write_config(std::string_view policy)
	{
		REQUIRE(files.write_synced(
			at("etc/config.yaml"),
			text("version: 1\npolicy: {file: ", at(policy),
			     "}\nsecrets: {directory: ", at("secrets"), "}\npaths: {state: ", at("state"),
			     ", run: ", at("run"), ", bpffs: ", at("pins"), ", socket: ", at("etc/config"),
			     "}\nhttp: {key_path: ", at("etc/node.key"), "}\ndataplane: {poller_binary: ",
			     at("missing"), ", ports: [{interface: nw-missing, side: both}]}\n")));
	}
	template <typename Type>
	ResultOf<Type> ask(Type request)
	{
		std::array<int, 2> ends{};
		REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) == 0);
		const Fd own(ends[0]), other(ends[1]);
		services->reply_to(Request(std::move(request)),
				   other.get()); // NOLINT(bugprone-unchecked-optional-access)
		Message reply;
		REQUIRE(receive_part(own.get(), reply));
		return Decoder(reply.bytes, reply.descriptors).get<ResultOf<Type>>();
	}
	template <typename Type>
	std::string refusal_of(Type request)
	{
		const auto result = ask(std::move(request));
		return result ? "accepted"
			      : result.error().what.substr(result.error().what.find("refuses") + 8);
	}
	std::string content_of(const std::string &path)
	{
		const OpenedFile opened = ask(OpenFile{path, FilePurpose::read}).value();
		return opened.file ? read_to_end(opened.file.get(), path).value() : "refused";
	}

	TemporaryDirectory folder;
	SystemFiles files;
	Config config;
	std::optional<HelperServices> services;
};

} // namespace

TEST_CASE_FIXTURE(HelperFixture, "the helper reads what the configuration names, also after an edit of it")
{
	CHECK(content_of(at("etc/policy.yaml")) == "etc/policy.yaml");
	CHECK(content_of(at("secrets/key")) == "secrets/key");
	CHECK(ask(OpenFile{at("secrets/absent"), FilePurpose::read})->error == ENOENT);
	CHECK(content_of(at("etc/other.yaml")) == "refused");
	write_config("etc/other.yaml");
	CHECK(content_of(at("etc/other.yaml")) == "etc/other.yaml");
}

TEST_CASE_FIXTURE(HelperFixture, "the helper refuses to read a foreign path")
{
	std::filesystem::create_symlink(at("etc/shadow"), at("state/file"));
	std::filesystem::create_symlink(at("etc"), at("state/folder"));
	for (const std::string &path :
	     {at("etc/shadow"), at("secrets/../etc/shadow"), at("state/file"), at("state/folder/shadow"),
	      at("secrets"), at("secrets/key") + '\0', std::string()}) {
		CAPTURE(path);
		CHECK(content_of(path) == "refused");
	}
}

TEST_CASE_FIXTURE(HelperFixture, "the helper writes a configured output and its drafts, and no other path")
{
	CHECK(ask(OpenFile{at("etc/node.key.new"), FilePurpose::replace})->file);
	CHECK(ask(ChangeFile{FileChange::rename, at("etc/node.key.new"), at("etc/node.key")}) == 0);
	// The name of the configuration adds a suffix to that of the socket.
	for (const char *name :
	     {"etc/shadow", "etc/policy.yaml", "etc/config.yaml", "secrets/key", "etc/node.key./../shadow"}) {
		CAPTURE(name);
		const auto before = files.read(at(name)).value_or("");
		CHECK(ask(OpenFile{at(name), FilePurpose::replace})->error == EACCES);
		CHECK(ask(OpenFile{at(name), FilePurpose::append})->error == EACCES);
		CHECK(ask(ChangeFile{FileChange::rename, at("etc/node.key"), at(name)}) == EACCES);
		CHECK(ask(ChangeFile{FileChange::rename, at(name), at("etc/node.key")}) == EACCES);
		for (const FileChange change :
		     {FileChange::remove, FileChange::make_directory, FileChange::make_private})
			CHECK(ask(ChangeFile{change, at(name), ""}) == EACCES);
		CHECK(files.read(at(name)).value_or("") == before);
	}
	std::filesystem::create_symlink(at("etc/shadow"), at("etc/node.key.new"));
	CHECK(ask(OpenFile{at("etc/node.key.new"), FilePurpose::replace})->error == ELOOP);
}

TEST_CASE_FIXTURE(HelperFixture, "the helper refuses a foreign program, argument, process and command")
{
	CHECK(ask(StartProgram{Program::poller, ""}).error().what.starts_with("start: " + at("missing")));
	CHECK(refusal_of(StartProgram{Program{2}, ""}) == "a foreign program");
	CHECK(refusal_of(IdentifyLibraries{Program{2}}) == "a foreign program");
	CHECK(refusal_of(StartProgram{Program::proxy, "--upstream-ca=" + at("etc/shadow")}) ==
	      "a foreign argument");
	CHECK(refusal_of(StopProgram{Program::poller, getpid(), false}) == "a foreign process");
	CHECK(refusal_of(ReapProgram{getpid()}) == "a foreign process");
	CHECK(refusal_of(RunCommand{Command{4}}) == "a foreign command");
	CHECK(refusal_of(RunCommand{Command::claim_takeover}) == "a foreign command");
}

TEST_CASE_FIXTURE(HelperFixture, "the helper signals no process only because it serves the poller's socket")
{
	const Fd lock = lock_instance(at("run/dataplane.lock")).value(),
		 listener(socket(AF_UNIX, SOCK_STREAM, 0));
	REQUIRE(bind_private_socket(listener.get(), at("run/dataplane.sock")));
	REQUIRE(listen(listener.get(), 4) == 0);
	REQUIRE(poller_of(config).holder() == getpid());
	CHECK(refusal_of(StopProgram{Program::poller, getpid(), false}) == "a foreign process");
}

TEST_CASE_FIXTURE(HelperFixture,
		  "the helper refuses a foreign interface and a feature that is not configured")
{
	constexpr std::uint32_t loopback = 1;
	CHECK(refusal_of(ChangeAddress{loopback, ipv4(0xc0000201), false}) == "a foreign interface");
	CHECK(refusal_of(AskNeighbour{NeighbourAction::announce, loopback, ipv4(0xc0000201)}) ==
	      "a foreign interface");
	CHECK(refusal_of(PreparePort{1}) == "a foreign interface");
	CHECK(refusal_of(RemoveAdvertisedRoutes{0}) == "a foreign interface");
	CHECK(refusal_of(WatchFirewall{Fd(socket(AF_UNIX, SOCK_DGRAM, 0))}) == "a foreign socket");
	CHECK(refusal_of(SetUpTunnel{}) == "a tunnel that is not configured");
	CHECK(refusal_of(StartCapture{}) == "a request for a datapath that is not open");
}

TEST_CASE_FIXTURE(HelperFixture,
		  "an uninstall writes no foreign file that the daemon has entered in host-before")
{
	for (const std::string &path :
	     {at("etc/shadow"), "/proc/sys/net/ipv4/../../../.." + at("etc/shadow")}) {
		REQUIRE(files.write_synced(at("state/host-before"), path + " changed\n"));
		CHECK_FALSE(HostBefore(files, at("state"), true).restore());
		CHECK(files.read(at("etc/shadow")) == "etc/shadow");
	}
}
