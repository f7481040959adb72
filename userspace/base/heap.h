// What a large policy needed goes back to the system when a smaller one follows.
//
// The allocator keeps what is freed in pieces: after 100,000 rules that were hundreds of MiB for good. Giving
// it back takes up to a quarter of a second, so it is done where a large policy came or went, and after the
// answer.
#pragma once

#include <cstddef>

namespace neuwerk {

// From now on large texts go back as soon as they are freed. Call it once, before there are many threads.
void prepare_heap();

// Something large is being freed, on whatever thread.
void expect_free_memory();

// While it lives, a text of this size is worked on. What that needed is expected when it ends.
class LargeWork {
public:
	explicit LargeWork(std::size_t text_bytes) : is_large_(text_bytes >= large_text_bytes) {}
	~LargeWork()
	{
		if (is_large_)
			expect_free_memory();
	}
	LargeWork(const LargeWork &) = delete;
	LargeWork &operator=(const LargeWork &) = delete;

private:
	static constexpr std::size_t large_text_bytes = 1 << 20;

	bool is_large_;
};

// Gives freed memory back at once if a text of this size was large. Each thread allocates from an arena of
// its own, so without this the memory of several refused requests in a row would add up.
void give_back_if_large(std::size_t text_bytes);

// Call it several times a second: gives back what was expected, once everybody has had the time to free it.
void give_back_free_memory();

} // namespace neuwerk
