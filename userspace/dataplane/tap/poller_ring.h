// Carries the packets that the poller captures to neuwerkd, in a file that both map into memory.
//
// The poller cannot write to a BPF ring buffer. The file is sparse, and its ring has memory only during a
// capture.
#pragma once

#include "base/fd.h"
#include "dataplane/tap/tap.h"

#include <cstdint>
#include <span>
#include <string>

namespace neuwerk::dataplane {

class PollerRing final : public CaptureRing {
public:
	static constexpr std::string_view file_name = "capture-2"; // The number is that of the layout.
	static constexpr std::size_t ring_bytes = 4 << 20;
	enum class Role : std::uint8_t { writer, reader };

	// Either side may open it first. A reader starts with an empty ring.
	[[nodiscard]] static Result<std::unique_ptr<PollerRing>> open(const std::string &run_directory,
								      Role role);
	PollerRing(const PollerRing &) = delete;
	PollerRing &operator=(const PollerRing &) = delete;
	~PollerRing() override;

	nw_capture_control &control() override;
	void read(const Take &take) override;
	// Copies the record and `record.copied_bytes` of the frame. Returns false if the ring is full.
	[[nodiscard]] bool write(const nw_capture_record &record, std::span<const std::uint8_t> frame);

private:
	struct Layout;
	PollerRing(Layout *shared, Fd file) : shared_(shared), file_(std::move(file)) {}

	Layout *shared_;
	Fd file_; // only of the reader
};

} // namespace neuwerk::dataplane
