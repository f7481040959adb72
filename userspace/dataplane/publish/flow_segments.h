// Allocates the flow table segments that the poller requests from neuwerkd (flows/growth.cpp).
#pragma once

#include "dataplane/flow_lines.h"
#include "dataplane/publish/pinned_maps.h"

#include <future>

namespace neuwerk::dataplane {

class Loader;

class FlowSegments {
public:
	static constexpr int calls_between_tries = 100; // after a failure

	// `maps` and `loader` must outlive this object. See ask_loader().
	FlowSegments(std::string directory, const PinnedMaps &maps, const Sizes &sizes, Loader *loader);
	[[nodiscard]] Result<> open(); // opens the existing segments; call it before attaching

	// Does not block. A background thread clears the memory, which takes a second for each GiB.
	void tend();

	[[nodiscard]] std::span<const nw_flow_line> lines() const; // those in use; from any thread

private:
	[[nodiscard]] Result<> double_table();
	[[nodiscard]] Result<> add(int segment);

	std::string directory_;
	const PinnedMaps &maps_;
	nw_config &config_;
	Sizes sizes_;
	Loader *loader_;
	FlowLines lines_;
	int calls_left_ = 0;
	bool has_failed_ = false;
	std::future<Result<>> doubling_; // last, because it uses the other members
};

} // namespace neuwerk::dataplane
