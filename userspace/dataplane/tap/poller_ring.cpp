// Implements the ring for one writer and one reader. The reader checks every length that it finds.
#include "dataplane/tap/poller_ring.h"

#include "base/files.h"
#include "base/text.h"

#include <fcntl.h>
#include <sys/mman.h>

#include <atomic>
#include <cerrno>
#include <cstddef>
#include <cstring>

namespace neuwerk::dataplane {

struct PollerRing::Layout {
	nw_capture_control control;
	std::atomic<std::uint64_t> written_bytes, read_bytes;
	// A record that starts near the end continues behind it, so none is split.
	char ring[ring_bytes + sizeof(nw_capture_record) + NW_CAPTURE_FRAME_BYTES];
};

Result<std::unique_ptr<PollerRing>> PollerRing::open(const std::string &run_directory, Role role)
{
	const std::string path = text(run_directory, '/', file_name);
	Fd file(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
	if (!file || ftruncate(file.get(), sizeof(Layout)) != 0)
		return std::unexpected(system_error("create", path, errno));
	// Without this, a full file system would end the poller with SIGBUS.
	const off_t used_bytes = role == Role::reader ? sizeof(Layout) : offsetof(Layout, ring);
	if (const int error = posix_fallocate(file.get(), 0, used_bytes); error != 0)
		return std::unexpected(system_error("allocate", path, error));
	void *memory = mmap(nullptr, sizeof(Layout), PROT_READ | PROT_WRITE, MAP_SHARED, file.get(), 0);
	if (memory == MAP_FAILED)
		return std::unexpected(system_error("map", path, errno));
	auto *shared = static_cast<Layout *>(memory);
	if (role == Role::reader) {
		std::atomic_ref(shared->control.until_ns) = 0;
		std::atomic_ref(shared->control.lost_packets) = 0;
		shared->read_bytes = shared->written_bytes.load();
	} else {
		file.reset();
	}
	return std::unique_ptr<PollerRing>(new PollerRing(shared, std::move(file)));
}

PollerRing::~PollerRing()
{
	if (file_) {
		std::atomic_ref(shared_->control.until_ns) = 0;
		(void)fallocate(file_.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
				offsetof(Layout, ring), sizeof(Layout::ring));
	}
	munmap(shared_, sizeof(Layout));
}

nw_capture_control &PollerRing::control()
{
	return shared_->control;
}

bool PollerRing::write(const nw_capture_record &record, std::span<const std::uint8_t> frame)
{
	const std::uint64_t start = shared_->written_bytes,
			    end = start + sizeof(record) + record.copied_bytes;
	if (record.copied_bytes > NW_CAPTURE_FRAME_BYTES || end - shared_->read_bytes > ring_bytes)
		return false;
	char *place = shared_->ring + start % ring_bytes;
	std::memcpy(place, &record, sizeof(record));
	std::memcpy(place + sizeof(record), frame.data(), record.copied_bytes);
	shared_->written_bytes = end;
	return true;
}

void PollerRing::read(const Take &take)
{
	const std::uint64_t end = shared_->written_bytes;
	std::uint64_t start = shared_->read_bytes;
	for (bool wants_more = true; wants_more && start != end; shared_->read_bytes = start) {
		const char *place = shared_->ring + start % ring_bytes;
		nw_capture_record record;
		std::memcpy(&record, place, sizeof(record));
		const std::size_t bytes = sizeof(record) + record.copied_bytes;
		const bool is_valid = end - start <= ring_bytes && bytes <= end - start &&
				      record.copied_bytes <= NW_CAPTURE_FRAME_BYTES;
		wants_more = is_valid && take(record, {place + sizeof(record), record.copied_bytes});
		start = is_valid ? start + bytes : end;
	}
}

} // namespace neuwerk::dataplane
