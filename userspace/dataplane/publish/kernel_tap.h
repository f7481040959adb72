// Captures the packets of the XDP and tc programs.
#pragma once

#include "dataplane/tap/tap.h"

namespace neuwerk::dataplane {

class Loader;

class KernelTap final : public PortTap {
public:
	// The loader must outlive the tap and its rings. See ask_loader().
	explicit KernelTap(Loader *loader) : loader_(loader) {}
	Result<std::unique_ptr<CaptureRing>> open_ring() override;

private:
	Loader *loader_;
};

} // namespace neuwerk::dataplane
