// Runs one capture: it arms the rings, merges their records by time, and ends the capture.
#pragma once

#include "features/capture/recorder.h"
#include "dataplane/tap/tap.h"

namespace neuwerk::capture {

// Use it from one thread at a time. Times are CLOCK_MONOTONIC.
class Session {
public:
	static constexpr std::uint64_t second_ns = 1'000'000'000;
	static constexpr std::uint64_t lease_ns = 10 * second_ns, client_timeout_ns = 10 * second_ns;
	// Beyond this, the records stay in the rings, which count what they lose.
	static constexpr std::uint64_t unread_limit_bytes = 16 << 20;

	using Rings = std::vector<std::unique_ptr<dataplane::CaptureRing>>;
	using NameRule = std::function<std::string(const nw_capture_record &)>;
	Session(const Request &request, const Recorder::Origin &origin, Rings rings, NameRule name_rule);

	// Call it every few milliseconds. The rings are destroyed as soon as the capture has ended.
	void advance(std::uint64_t now_ns);
	void stop(std::string_view reason, std::uint64_t now_ns);

	// As Recorder::read. It also shows that the client is alive.
	[[nodiscard]] Result<std::string> read(std::uint64_t offset, std::uint64_t now_ns);
	[[nodiscard]] std::uint64_t idle_ns(std::uint64_t now_ns) const
	{
		return now_ns - last_read_ns_;
	}
	[[nodiscard]] const Recorder &recorder() const
	{
		return recorder_;
	}

private:
	struct Source {
		std::unique_ptr<dataplane::CaptureRing> ring;
		std::uint64_t lost_packets = 0; // that the recorder knows of
		bool has_next = false;
		nw_capture_record next{};
		std::string next_frame = {};
	};
	void set_lease(std::uint64_t until_ns);
	[[nodiscard]] Source *oldest_source();
	void drain(std::uint64_t until_ns, std::uint64_t limit_bytes);
	void count_losses(Source &source, std::uint64_t total);

	const std::uint64_t start_ns_, deadline_ns_;
	const NameRule name_rule_;
	std::uint64_t last_read_ns_, leased_until_ns_ = 0;
	std::vector<Source> sources_;
	Recorder recorder_;
};

} // namespace neuwerk::capture
