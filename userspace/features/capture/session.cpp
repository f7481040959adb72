// Implements the lifecycle of a capture over injected rings and time.
#include "features/capture/session.h"

#include <algorithm>
#include <atomic>

namespace neuwerk::capture {

Session::Session(const Request &request, const Recorder::Origin &origin, Rings rings, NameRule name_rule)
    : start_ns_(origin.start_ns), deadline_ns_(start_ns_ + request.duration_s * second_ns),
      name_rule_(std::move(name_rule)), last_read_ns_(start_ns_), recorder_(request, origin)
{
	for (auto &ring : rings) {
		ring->control().settings = request.settings;
		sources_.push_back({std::move(ring)});
	}
	set_lease(start_ns_ + lease_ns);
}

void Session::set_lease(std::uint64_t until_ns)
{
	leased_until_ns_ = std::min(until_ns, deadline_ns_);
	for (const Source &source : sources_)
		std::atomic_ref(source.ring->control().until_ns) = leased_until_ns_;
}

void Session::advance(std::uint64_t now_ns)
{
	// After an expired lease, the file would have a gap that no counter shows.
	if (now_ns >= leased_until_ns_)
		return stop(leased_until_ns_ == deadline_ns_ ? "duration" : "stalled", now_ns);
	if (idle_ns(now_ns) >= client_timeout_ns)
		return stop("client_timeout", now_ns);
	if (!std::ranges::all_of(sources_, [](const Source &source) { return source.ring->is_complete(); }))
		return stop("ports_changed", now_ns);
	set_lease(now_ns + lease_ns);
	drain(now_ns, unread_limit_bytes);
	if (recorder_.has_ended())
		stop(recorder_.summary().reason, now_ns);
}

void Session::stop(std::string_view reason, std::uint64_t now_ns)
{
	set_lease(0);
	drain(now_ns, UINT64_MAX);
	for (Source &source : sources_)
		count_losses(source, std::atomic_ref(source.ring->control().lost_packets));
	recorder_.finish(reason, now_ns);
	sources_.clear();
}

Session::Source *Session::oldest_source()
{
	Source *oldest = nullptr;
	for (Source &source : sources_) {
		if (!source.has_next)
			source.ring->read([&](const nw_capture_record &record, std::string_view frame) {
				source.next = record;
				source.next_frame = frame;
				source.has_next =
					record.time_ns >= start_ns_; // or it is of an earlier capture
				return !source.has_next;
			});
		if (source.has_next && (!oldest || source.next.time_ns < oldest->next.time_ns))
			oldest = &source;
	}
	return oldest;
}

// A packet is in its ring before it is sent. So no reply from before `until_ns` can overtake its request.
void Session::drain(std::uint64_t until_ns, std::uint64_t limit_bytes)
{
	while (!recorder_.has_ended() && recorder_.unread_bytes() < limit_bytes) {
		Source *source = oldest_source();
		if (!source || source->next.time_ns > until_ns)
			return;
		count_losses(*source, source->next.lost_packets);
		recorder_.add(source->next, source->next_frame, name_rule_(source->next));
		source->has_next = false;
	}
}

void Session::count_losses(Source &source, std::uint64_t total)
{
	if (total > source.lost_packets)
		recorder_.add_losses(total - std::exchange(source.lost_packets, total));
}

Result<std::string> Session::read(std::uint64_t offset, std::uint64_t now_ns)
{
	last_read_ns_ = now_ns;
	return recorder_.read(offset);
}

} // namespace neuwerk::capture
