// Provides the tables of a node without data ports, for tests.
#pragma once

#include "controller/sets/addresses/mirrored_memory.h"
#include "controller/sets/named/feed_sets.h"
#include "controller/sets/named/selector_sets.h"

namespace neuwerk::sets {

struct TestTables {
	TestTables()
	{
		if (!memory.start_copying())
			std::abort();
	}
	[[nodiscard]] SetWriter writer(std::string prefix)
	{
		return {std::move(prefix), [this](const SetWriter::Change &change) { return change(store); },
			clock};
	}

	ManualClock clock;
	SetFile file = SetFile::in_memory();
	address_sets::HeapMemory heap;
	address_sets::MirroredMemory memory{heap, file};
	address_sets::SetStore store{memory, clock};
	std::function<void()> on_bindings = [] {};
	FeedSets feeds{writer("feed:"), file, [this] { on_bindings(); }};
	SelectorSets selectors{writer("kubernetes:")};
};

} // namespace neuwerk::sets
