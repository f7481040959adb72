// A table of zero bytes that takes memory only where it is used, and grows where it stands.
#pragma once

#include <sys/mman.h>

#include <cstddef>
#include <new>

namespace neuwerk::dataplane {

// Not in huge pages: the first flows would wait for one page each, until the rings overflow.
template <typename Item>
class ZeroedArray {
public:
	// Throws where there is no memory: it is made at start only.
	ZeroedArray(std::size_t count, std::size_t most_count)
	    : most_bytes_((most_count + 1) * sizeof(Item)),
	      start_(mmap(nullptr, most_bytes_, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0))
	{
		if (start_ == MAP_FAILED || !grow(count))
			throw std::bad_alloc();
	}
	~ZeroedArray()
	{
		munmap(start_, most_bytes_);
	}
	ZeroedArray(const ZeroedArray &) = delete;
	ZeroedArray &operator=(const ZeroedArray &) = delete;

	// False: there is no memory.
	[[nodiscard]] bool grow(std::size_t count)
	{
		return mprotect(start_, count * sizeof(Item), PROT_READ | PROT_WRITE) == 0;
	}
	Item &operator[](std::size_t index) const
	{
		return static_cast<Item *>(start_)[index];
	}

private:
	std::size_t most_bytes_;
	void *start_;
};

} // namespace neuwerk::dataplane
