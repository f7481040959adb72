// Converts between the stream types of the API and of request forwarding.
#pragma once

#include "api/http/http.h"
#include "cluster/raft/forwarding/forwarding.h"

#include <memory>
#include <string>
#include <utility>

namespace neuwerk::daemon {

template <typename To, typename From>
class StreamAs final : public To {
public:
	explicit StreamAs(std::shared_ptr<From> from) : from_(std::move(from)) {}
	std::string take() override
	{
		return from_->take();
	}
	bool ended() const override
	{
		return from_->ended();
	}
	void on_ready(std::function<void()> wake) override
	{
		from_->on_ready(std::move(wake));
	}

private:
	std::shared_ptr<From> from_;
};

[[nodiscard]] inline std::shared_ptr<api::StreamSource>
as_source(std::shared_ptr<cluster::ForwardedStream> stream)
{
	return std::make_shared<StreamAs<api::StreamSource, cluster::ForwardedStream>>(std::move(stream));
}
[[nodiscard]] inline std::shared_ptr<cluster::ForwardedStream>
as_forwarded_stream(std::shared_ptr<api::StreamSource> stream)
{
	return std::make_shared<StreamAs<cluster::ForwardedStream, api::StreamSource>>(std::move(stream));
}

} // namespace neuwerk::daemon
