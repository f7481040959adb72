// Copies frames out of the ring buffers with libbpf, because the kernel maps their data read-only.
#include "dataplane/poller/frame_rings.h"

#include "dataplane/maps/bpf_error.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

namespace neuwerk::dataplane {

namespace {

// A ring is read until it has given this much. Its last frame may exceed that.
constexpr std::size_t turn_bytes[NW_RING_KINDS] = {128 << 10, 32 << 10};
constexpr std::size_t turn_frames[NW_RING_KINDS] = {DataPorts::burst - 16, 16};
constexpr std::size_t room_bytes = turn_bytes[NW_RING_FIRST] + turn_bytes[NW_RING_BULK] +
				   std::size_t{NW_RING_KINDS} * NW_MERGED_MAX_BYTES;

Result<Fd> checked(int fd, const std::string &action)
{
	if (fd < 0)
		return fail(bpf_error_kind(errno),
			    "cannot " + action + " a ring buffer for frames: " + bpf_error(errno));
	return Fd(fd);
}

Result<Fd> open_or_create(int frame_rings, std::uint32_t slot, std::uint32_t bytes)
{
	if (std::uint32_t id = 0; bpf_map_lookup_elem(frame_rings, &slot, &id) == 0)
		return checked(bpf_map_get_fd_by_id(id), "open");
	Fd ring(bpf_map_create(BPF_MAP_TYPE_RINGBUF, "worker_frames", 0, 0, bytes, nullptr));
	const int fd = ring.get();
	if (!ring || bpf_map_update_elem(frame_rings, &slot, &fd, BPF_ANY) != 0)
		return checked(-1, "create");
	return ring;
}

} // namespace

struct FrameRings::Burst {
	const DataPorts *ports = nullptr;
	std::vector<CopiedFrame> frames;
	std::unique_ptr<std::uint8_t[]> room = std::make_unique_for_overwrite<std::uint8_t[]>(room_bytes);
	std::size_t used_bytes = 0;
	std::size_t frame_limit = 0, byte_limit = 0; // of the ring that is being read

	// A negative result makes libbpf stop after this record.
	static int take(void *context, void *data, std::size_t bytes);
};

int FrameRings::Burst::take(void *context, void *data, std::size_t bytes)
{
	Burst &burst = *static_cast<Burst *>(context);
	const auto *record = static_cast<const nw_frame_record *>(data);
	if (bytes < sizeof(*record) || bytes - sizeof(*record) < record->frame_bytes ||
	    record->frame_bytes > NW_MERGED_MAX_BYTES)
		return 0;
	const std::span frame(reinterpret_cast<const std::uint8_t *>(record + 1), record->frame_bytes);
	CopiedFrame &copy = burst.frames.emplace_back(CopiedFrame{*record, {}, {}});
	if (record->segment_bytes != 0) {
		copy.merged = {&burst.room[burst.used_bytes], frame.size()};
		burst.used_bytes += frame.size();
		std::ranges::copy(frame, copy.merged.begin());
	} else {
		copy.packet = burst.ports->copy(frame, record->handoff);
	}
	return burst.frames.size() < burst.frame_limit && burst.used_bytes < burst.byte_limit ? 0 : -1;
}

Result<FrameRings> FrameRings::open(int frames, int frame_rings, std::uint32_t worker)
{
	FrameRings opened;
	opened.burst_ = std::make_shared<Burst>();
	Result<> added;
	if (worker == 0)
		added = opened.add(checked(dup(frames), "open"));
	else if (frame_rings >= 0)
		added = opened.add(open_or_create(frame_rings, NW_RING_SLOT(worker, NW_RING_FIRST),
						  NW_FRAME_RING_BYTES));
	if (added && frame_rings >= 0)
		added = opened.add(
			open_or_create(frame_rings, NW_RING_SLOT(worker, NW_RING_BULK), NW_BULK_RING_BYTES));
	return added.transform([&] { return std::move(opened); });
}

Result<> FrameRings::add(Result<Fd> map)
{
	if (!map)
		return std::unexpected(map.error());
	ring_buffer *reader = ring_buffer__new(map->get(), Burst::take, burst_.get(), nullptr);
	if (!reader)
		return std::unexpected(checked(-1, "read").error());
	rings_.push_back({std::move(*map), {reader, ring_buffer__free}});
	return {};
}

std::span<const CopiedFrame> FrameRings::receive(const DataPorts &ports)
{
	Burst &burst = *burst_;
	burst.ports = &ports;
	burst.frames.clear();
	burst.used_bytes = 0;
	for (std::size_t kind = 0; kind < rings_.size(); kind++) {
		burst.frame_limit = burst.frames.size() + turn_frames[kind];
		burst.byte_limit = burst.used_bytes + turn_bytes[kind];
		has_had_bulk_ |= ring_buffer__consume(rings_[kind].reader.get()) != 0 && kind == NW_RING_BULK;
	}
	return burst.frames;
}

bool FrameRings::has_records() const
{
	return std::ranges::any_of(rings_, [](const Ring &ring) {
		pollfd question{ring.map.get(), POLLIN, 0};
		return poll(&question, 1, 0) != 0;
	});
}

std::vector<int> FrameRings::fds() const
{
	std::vector<int> fds;
	fds.reserve(rings_.size());
	for (const Ring &ring : rings_)
		fds.push_back(ring.map.get());
	return fds;
}

} // namespace neuwerk::dataplane
