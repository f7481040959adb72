// What a disk that fills up or slows down still lets this node do (spec/cluster.md F8, F9, F37).
//
//   free bytes  ≥ free_bytes_min      everything
//               < free_bytes_min      no client writes, no office: another node shall lead, and is asked
//               before
//                                     the next write is looked at
//               < a quarter of it     no entries of a leader either: they come again when there is room.
//                                     What is in the log already is committed and answered. Terms and votes
//                                     go on: the WALs have room in advance (wal_reserve_bytes)
#include "base/disk_space.h"
#include "base/log.h"
#include "base/text.h"
#include "store/consensus/engine.h"

namespace neuwerk::consensus {

namespace {

using std::chrono::steady_clock;

// How often a leader looks whether its disk is fast enough to lead.
constexpr Duration look_period = std::chrono::seconds(1);
// So long a leader leads at least, however slow its disk: where all are slow, office must not go round.
constexpr Duration slow_office = std::chrono::seconds(60);
constexpr std::uint64_t full_fraction = 4; // of free_bytes_min
// Far less can be written meanwhile than a quarter of free_bytes_min.
constexpr Duration room_period = std::chrono::milliseconds(100);
constexpr std::uint64_t unknown_bytes = ~std::uint64_t{0};

} // namespace

// Each write asks several times: the answer counts for a moment.
std::optional<std::uint64_t> Engine::free_bytes_now() const
{
	if (options_.free_bytes)
		return options_.free_bytes(directory_);
	const auto now = steady_clock::now().time_since_epoch();
	if (now.count() >= free_bytes_until_.load(std::memory_order_acquire)) {
		free_bytes_ = free_bytes_of(directory_).value_or(unknown_bytes);
		free_bytes_until_.store((now + room_period).count(), std::memory_order_release);
	}
	const std::uint64_t free_bytes = free_bytes_;
	return free_bytes == unknown_bytes ? std::nullopt : std::optional(free_bytes);
}

Result<> Engine::has_room(std::optional<std::uint64_t> free_bytes) const
{
	if (!free_bytes || *free_bytes >= options_.limits.free_bytes_min)
		return {};
	return fail(ErrorKind::resource_exhausted,
		    text("write: ", directory_, ": ", *free_bytes >> 20, " MiB are free, less than ",
			 options_.limits.free_bytes_min >> 20, " MiB: make room on this disk"));
}

bool Engine::is_full() const
{
	const auto free_bytes = free_bytes_now();
	return free_bytes && *free_bytes < options_.limits.free_bytes_min / full_fraction;
}

bool Engine::declines(const Message &message) const
{
	switch (message.kind) {
	case MessageKind::append:
		return !message.entries.empty() && is_full();
	case MessageKind::propose:
	case MessageKind::snapshot:
		return is_full();
	case MessageKind::timeout_now:
		return !has_room();
	default:
		return false;
	}
}

void Engine::look_around(steady_clock::time_point now)
{
	if (role_ == Role::leader && !has_room()) {
		hand_over();
		return;
	}
	if (now < next_look_)
		return;
	next_look_ = now + look_period;
	if (pace_.is_slow() && now - leads_since_ >= slow_office && hand_over())
		log::warning(text("consensus: the disk of ", directory_,
				  " is slower than a heartbeat: leadership is handed over"));
}

} // namespace neuwerk::consensus
