// Queues bytes in one contiguous block.
#pragma once

#include <algorithm>
#include <cstring>
#include <memory>
#include <string_view>

namespace neuwerk::proxy {

class Buffer {
public:
	[[nodiscard]] std::string_view view() const
	{
		return {bytes_.get() + begin_, size()};
	}
	[[nodiscard]] std::size_t size() const
	{
		return end_ - begin_;
	}
	[[nodiscard]] bool empty() const
	{
		return begin_ == end_;
	}

	void append(std::string_view bytes)
	{
		if (bytes.empty())
			return;
		if (bytes.size() > capacity_ - end_)
			make_space(bytes.size());
		std::memcpy(bytes_.get() + end_, bytes.data(), bytes.size());
		end_ += bytes.size();
	}
	void consume(std::size_t count)
	{
		begin_ += count;
		if (empty())
			clear();
	}
	void clear()
	{
		begin_ = end_ = 0;
	}
	// Frees the block if it is empty.
	void trim()
	{
		if (empty())
			*this = {};
	}

private:
	static constexpr std::size_t first_capacity_bytes = 256;

	// Moves the content to the front only if that frees as much as it copies.
	void make_space(std::size_t count)
	{
		const std::size_t used = size();
		if (used + count <= capacity_ && begin_ >= used) {
			std::memmove(bytes_.get(), bytes_.get() + begin_, used);
		} else {
			capacity_ = std::max({first_capacity_bytes, used + count, 2 * used});
			auto larger = std::make_unique_for_overwrite<char[]>(capacity_);
			std::copy_n(bytes_.get() + begin_, used, larger.get());
			bytes_ = std::move(larger);
		}
		begin_ = 0;
		end_ = used;
	}

	std::unique_ptr<char[]> bytes_;
	std::size_t capacity_ = 0, begin_ = 0, end_ = 0;
};

} // namespace neuwerk::proxy
