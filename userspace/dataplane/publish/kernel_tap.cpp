// Starts a capture, and reads its ring buffer with libbpf.
#include "dataplane/publish/kernel_tap.h"

#include "dataplane/maps/bpf_error.h"
#include "dataplane/publish/loader.h"

#include <bpf/libbpf.h>

namespace neuwerk::dataplane {

namespace {

class KernelRing final : public CaptureRing {
public:
	explicit KernelRing(Loader *loader) : loader_(loader) {}
	KernelRing(const KernelRing &) = delete;
	KernelRing &operator=(const KernelRing &) = delete;
	~KernelRing() override
	{
		(void)ask_loader(loader_, helper::StopCapture{});
		ring_buffer__free(reader_);
	}

	Result<> open()
	{
		helper::CaptureBuffers buffers = NW_TRY(ask_loader(loader_, helper::StartCapture{}));
		ring_ = std::move(buffers.ring);
		reader_ = ring_buffer__new(ring_.get(), on_record, this, nullptr);
		if (!reader_)
			return bpf_failure("read the capture buffer");
		control_ = NW_TRY(Map::adopt(std::move(buffers.control), "capture_control",
					     sizeof(nw_capture_control)));
		return {};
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
		return ask_loader(loader_, helper::IsCapturing{}).value_or(false);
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

	Loader *loader_;
	Map control_;
	Fd ring_;
	ring_buffer *reader_ = nullptr;
	const Take *take_ = nullptr;
};

} // namespace

Result<std::unique_ptr<CaptureRing>> KernelTap::open_ring()
{
	auto ring = std::make_unique<KernelRing>(loader_);
	NW_TRY(ring->open());
	return ring;
}

} // namespace neuwerk::dataplane
