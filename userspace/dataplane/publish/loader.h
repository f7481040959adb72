// Creates the maps, and loads and attaches the programs. This is the part of the datapath that needs
// privileges, so it runs in the helper.
#pragma once

#include "base/helper/helper.h"
#include "dataplane/publish/port_set.h"

namespace neuwerk::dataplane {

// Every answer() is safe from every thread.
class Loader {
public:
	static constexpr std::uint32_t capture_ring_bytes = 16 << 20;

	// See Corridor::open().
	[[nodiscard]] static Result<std::unique_ptr<Loader>> open(const CorridorSpec &spec);
	explicit Loader(CorridorSpec spec) : spec_(std::move(spec)) {}

	Result<PortsState> answer(const helper::ReconcilePorts &);
	Result<bool> answer(const helper::AttachLoadedPrograms &);
	Result<> answer(const helper::CreateFlowSegment &request);
	Result<Fd> answer(const helper::OpenSetArray &) const;
	Result<Fd> answer(const helper::CreateSetArray &request) const;
	Result<helper::DryRunReport> answer(const helper::DryRun &request);
	Result<helper::CaptureBuffers> answer(const helper::StartCapture &);
	Result<> answer(const helper::StopCapture &);
	Result<bool> answer(const helper::IsCapturing &) const;

private:
	[[nodiscard]] Result<> open_all();

	const CorridorSpec spec_;
	PinnedMaps maps_;
	PortSet ports_{spec_};
	std::vector<Fd> host_request_links_;
	// The first explain loads one, so that a start does not wait for one more run of the verifier.
	std::array<Fd, NW_PORT_LIMIT> dry_programs_; // by ingress port
	std::mutex dry_program_loading_;
};

// Without a loader in this process, the helper's answers.
template <typename Request>
helper::ResultOf<Request> ask_loader(Loader *loader, Request request)
{
	return loader ? loader->answer(request) : helper::call(std::move(request));
}

} // namespace neuwerk::dataplane
