// Provides a directory, clocks and events for tests of an EventLog and its appliers.
#pragma once

#include "base/temporary_directory.h"
#include "controller/modes/fabric/event_log.h"

#include <atomic>

namespace neuwerk::daemon {

struct EventLogFixture {
	template <typename Applier>
	struct Running : EventLog {
		explicit Running(EventLogFixture &fixture, auto... arguments)
		    : EventLog(
			      fixture.folder.path(), [&fixture] { return fixture.now_ms.load(); },
			      [&fixture] { return Instant(std::chrono::milliseconds(fixture.steady_ms)); }),
		      applier(*this, std::move(arguments)...)
		{
			start();
		}
		~Running()
		{
			stop();
		}

		Applier applier;
	};

	fabric::Event event(std::string_view name, const std::string &subject, std::int64_t lifetime_ms)
	{
		const std::int64_t at_ms = ++now_ms;
		return {std::string(name),  subject, to_payload({.until_ms = at_ms + lifetime_ms}),
			"signer",           at_ms,   static_cast<std::uint64_t>(at_ms) << 16,
			"record " + subject};
	}

	TemporaryDirectory folder;
	std::atomic<std::int64_t> now_ms = 1'800'000'000'000;
	std::atomic<std::int64_t> steady_ms = 0;
};

} // namespace neuwerk::daemon
