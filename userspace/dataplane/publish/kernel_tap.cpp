// Creates the maps of a capture, and reads its ring buffer with libbpf.
#include "dataplane/publish/kernel_tap.h"

#include "dataplane/maps/bpf_error.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>

#include <cerrno>

namespace neuwerk::dataplane {

namespace {

class KernelRing final : public CaptureRing {
public:
	explicit KernelRing(PortSet &ports) : ports_(ports) {}
	KernelRing(const KernelRing &) = delete;
	KernelRing &operator=(const KernelRing &) = delete;
	~KernelRing() override
	{
		ports_.stop_capture();
		ring_buffer__free(reader_);
	}

	Result<> open(const PinnedMaps &maps)
	{
		LIBBPF_OPTS(bpf_map_create_opts, options, .map_flags = BPF_F_MMAPABLE);
		Fd control(bpf_map_create(BPF_MAP_TYPE_ARRAY, "capture_control", sizeof(__u32),
					  sizeof(nw_capture_control), 1, &options));
		ring_ = Fd(bpf_map_create(BPF_MAP_TYPE_RINGBUF, "capture_ring", 0, 0, KernelTap::ring_bytes,
					  nullptr));
		if (control && ring_)
			reader_ = ring_buffer__new(ring_.get(), on_record, this, nullptr);
		if (!reader_)
			return fail(bpf_error_kind(errno),
				    "cannot create the capture buffer: " + bpf_error(errno));
		control_ =
			NW_TRY(Map::adopt(std::move(control), "capture_control", sizeof(nw_capture_control)));
		return ports_.start_capture(maps, {control_.fd(), ring_.get()});
	}
	nw_capture_control &control() override
	{
		return *control_.as<nw_capture_control>();
	}
	void read(const Take &take) override
	{
		take_ = &take;
		ring_buffer__consume(reader_);
	}
	[[nodiscard]] bool is_complete() const override
	{
		return ports_.is_capturing();
	}

private:
	// A negative result makes libbpf stop after this record.
	static int on_record(void *self, void *data, std::size_t)
	{
		const auto *record = static_cast<const nw_capture_record *>(data);
		const std::string_view frame(reinterpret_cast<const char *>(record + 1),
					     record->copied_bytes);
		return (*static_cast<KernelRing *>(self)->take_)(*record, frame) ? 0 : -1;
	}

	PortSet &ports_;
	Map control_;
	Fd ring_;
	ring_buffer *reader_ = nullptr;
	const Take *take_ = nullptr;
};

} // namespace

Result<std::unique_ptr<CaptureRing>> KernelTap::open_ring()
{
	auto ring = std::make_unique<KernelRing>(*ports_);
	NW_TRY(ring->open(maps_));
	return ring;
}

} // namespace neuwerk::dataplane
