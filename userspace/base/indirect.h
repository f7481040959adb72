// Stores an optional value on the heap, which suits large values that are rarely set.
#pragma once

#include <memory>
#include <utility>

namespace neuwerk {

template <typename T>
class Indirect {
public:
	Indirect() = default;
	explicit Indirect(T value) : value_(std::make_shared<const T>(std::move(value))) {}

	explicit operator bool() const
	{
		return value_ != nullptr;
	}
	const T &operator*() const
	{
		return *value_;
	}
	const T *operator->() const
	{
		return value_.get();
	}
	bool operator==(const Indirect &other) const
	{
		return value_ && other ? *value_ == *other : value_ == other.value_;
	}

private:
	std::shared_ptr<const T> value_;
};

} // namespace neuwerk
