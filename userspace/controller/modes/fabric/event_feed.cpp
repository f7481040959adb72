// Renders each event once, and only while the feed has a subscriber.
#include "controller/modes/fabric/event_feed.h"

#include "base/text.h"
#include "base/timestamps.h"
#include "base/crypto/crypto.h"
#include "controller/modes/fabric/restrictions.h"

#include <boost/json.hpp>

namespace neuwerk::daemon {

class EventFeed::Stream final : public api::StreamSource {
public:
	explicit Stream(Broadcast<std::string> &frames) : subscription_(frames) {}

	std::string take() override
	{
		std::string bytes = std::exchange(first_, "");
		for (std::optional<std::string> frame;
		     bytes.size() < queue_limit_bytes && (frame = subscription_.next());)
			bytes += *frame;
		if (const auto lost_count = subscription_.take_lost())
			bytes += text("event: lost\ndata: ", lost_count, "\n\n");
		return bytes;
	}
	[[nodiscard]] bool ended() const override
	{
		return false;
	}
	void on_ready(std::function<void()> wake) override
	{
		subscription_.on_ready(std::move(wake));
	}

private:
	Broadcast<std::string>::Subscription subscription_;
	const char *first_ = ": subscribed\n\n";
};

std::shared_ptr<api::StreamSource> EventFeed::subscribe()
{
	return std::make_shared<Stream>(frames_);
}

void EventFeed::publish(const std::string &fabric, const fabric::Event &event)
{
	if (!frames_.is_read())
		return;
	const Restriction content = read_event(event);
	const boost::json::object fields{{"time", format_time(event.emitted_ms)},
					 {"fabric", fabric},
					 {"topic", event.topic},
					 {"subject", content.subject},
					 {"payload", content.reason},
					 {"by", content.by},
					 {"signer", crypto::to_base64(event.signer)}};
	frames_.publish(text("data: ", boost::json::serialize(fields), "\n\n"));
}

} // namespace neuwerk::daemon
