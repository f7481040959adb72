// Copies the table of address sets into the set file, from which the poller and the proxy read it.
#pragma once

#include "dataplane/shared_memory.h"
#include "policy/sets/tables/set_file.h"

namespace neuwerk::address_sets {

class MirroredMemory final : public dataplane::SetMemory {
public:
	MirroredMemory(dataplane::SetMemory &primary, sets::SetFile &file) : primary_(primary), file_(file) {}

	// It fails while the file system is full. Blocks do not need the copy, so they can change without it.
	[[nodiscard]] Result<> start_copying()
	{
		if (is_copying_)
			return {};
		return file_.reserve_nodes(nodes().size()).transform([&] {
			for (std::uint32_t index = NW_SET_FIRST_TREE_NODE; index < nodes().size(); index++)
				file_.write_node(index, nodes()[index]);
			file_.publish_roots(nodes().empty() ? 0 : nodes()[0].roots);
			is_copying_ = true;
		});
	}

	std::span<nw_set_node> nodes() override
	{
		return primary_.nodes();
	}
	Result<> grow(std::uint32_t node_count) override
	{
		// No rule refers to a table that does not exist yet.
		is_copying_ = is_copying_ && (!nodes().empty() || file_.reserve_nodes(node_count));
		NW_TRY(file_.reserve_nodes(is_copying_ ? node_count : 0));
		return primary_.grow(node_count);
	}
	Result<> wait_for_readers() override
	{
		return primary_.wait_for_readers();
	}
	void on_commit(std::span<const std::uint32_t> written) override
	{
		if (!is_copying_)
			return;
		const std::span<const nw_set_node> all = nodes();
		for (const std::uint32_t ref : written)
			file_.write_node(ref % NW_SET_BRANCH, all[ref % NW_SET_BRANCH]);
		file_.publish_roots(all[0].roots);
	}
	void reevaluate_flows() override
	{
		primary_.reevaluate_flows();
	}

private:
	dataplane::SetMemory &primary_;
	sets::SetFile &file_;
	bool is_copying_ = false;
};

} // namespace neuwerk::address_sets
