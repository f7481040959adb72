// Keeps the table of address sets in a BPF array, which is replaced by a larger one when it is full.
#pragma once

#include "dataplane/maps/maps.h"
#include "dataplane/shared_memory.h"

namespace neuwerk::dataplane {

// Returns no descriptor if there is no array yet. Both need a privilege, or the helper.
[[nodiscard]] Result<Fd> open_set_array(const PinnedMaps &maps);
[[nodiscard]] Result<Fd> create_set_array(std::uint32_t node_count);

class SetMap final : public SetMemory {
public:
	explicit SetMap(const PinnedMaps &maps) : maps_(maps) {}
	// Maps the array of an earlier neuwerkd, if there is one.
	[[nodiscard]] Result<> open();

	[[nodiscard]] std::span<nw_set_node> nodes() override;
	[[nodiscard]] Result<> grow(std::uint32_t node_count) override;
	[[nodiscard]] Result<> wait_for_readers() override;
	void reevaluate_flows() override;

private:
	const PinnedMaps &maps_;
	Map array_;
};

} // namespace neuwerk::dataplane
