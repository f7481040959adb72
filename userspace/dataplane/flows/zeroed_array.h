// A table of zero bytes that takes memory only where it is used.
#pragma once

#include <cstdlib>
#include <memory>
#include <new>

namespace neuwerk::dataplane {

struct FreeArray {
	void operator()(void *first) const
	{
		std::free(first);
	}
};

template <typename Item>
using ZeroedArray = std::unique_ptr<Item[], FreeArray>;

// Throws where there is no memory: it is called at start only. Not in huge pages: the first flows would wait
// for one page each, until the rings overflow.
template <typename Item>
ZeroedArray<Item> make_zeroed(std::size_t count)
{
	ZeroedArray<Item> items(static_cast<Item *>(std::calloc(count + 1, sizeof(Item))));
	if (!items)
		throw std::bad_alloc();
	return items;
}

} // namespace neuwerk::dataplane
