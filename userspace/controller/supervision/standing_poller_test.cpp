// Tests when the poller of an earlier neuwerkd is adopted, and when one starts before the programs load.
#include "controller/supervision/standing_poller.h"

#include "base/fd.h"
#include "base/temporary_directory.h"
#include "controller/policy/fake_test_parts.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/file.h>

#include <filesystem>
#include <fstream>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

// The directories of an appliance, and a poller that lives as long as its lock is held.
struct Place {
	TemporaryDirectory directory;
	SystemFiles files;
	ManualClock clock;
	Config config = two_arm();
	Facts facts = two_ports();

	Place()
	{
		config.paths.run = directory.path();
		config.paths.bpffs = directory / "pins";
		config.dataplane.poller_binary = "/bin/true";
	}
	void pin() const
	{
		std::filesystem::create_directory(config.paths.bpffs);
		std::ofstream(config.paths.bpffs + "/config") << "pinned";
	}
	// Whether a start keeps the poller that it finds; otherwise it waits for its end.
	bool keeps()
	{
		Fd lock(open((config.paths.run + "/dataplane.lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC,
			     0600));
		REQUIRE(flock(lock.get(), LOCK_EX | LOCK_NB) == 0);
		StandingPoller poller(files, clock, config, facts);
		poller.begin();
		poller.take_over([&](Duration) {
			lock.reset();
			return true;
		});
		CHECK(poller.supervisor.has_adopted() == static_cast<bool>(lock));
		return poller.supervisor.has_adopted();
	}
};

} // namespace

TEST_CASE("a poller is adopted at once if the last start has pinned the same objects")
{
	Place place;
	CHECK_FALSE(place.keeps()); // nothing is pinned
	place.pin();
	CHECK(place.keeps());
	CHECK(place.keeps());
	std::filesystem::remove_all(place.config.paths.bpffs);
	CHECK_FALSE(place.keeps()); // as after an unmount
}

TEST_CASE("changed ports, programs or arguments replace the poller once")
{
	Place place;
	place.pin();
	CHECK_FALSE(place.keeps()); // pinned without the file poller-for
	const auto needs_another = [&](const char *why) {
		CAPTURE(why);
		CHECK_FALSE(place.keeps());
		CHECK(place.keeps());
	};
	place.facts[1].index++;
	needs_another("the interface was recreated");
	place.config.dataplane.ports[0].mode = dataplane::PortMode::generic;
	needs_another("its mode");
	place.config.log_level = log::Level::debug;
	needs_another("what it writes to the log");
	place.config.dataplane.poller_binary = "/bin/false";
	needs_another("another program");
}

TEST_CASE("a start that ends before its programs are attached does not record them as attached")
{
	Place place;
	place.pin();
	CHECK_FALSE(place.keeps());
	place.facts[0].index++;
	StandingPoller(place.files, place.clock, place.config, place.facts).begin(); // and then it was killed
	place.facts[0].index--;
	CHECK_FALSE(place.keeps());
}
