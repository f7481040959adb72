// Reads another member's event stream on a thread, with bounded read-ahead, until one side closes it.
#include "cluster/raft/forwarding/forwarded_stream.h"

#include "cluster/raft/forwarding/exchange.h"

#include <condition_variable>
#include <mutex>
#include <thread>

namespace neuwerk::cluster {

namespace {

// The state that a stream's reader and owner share. The reader may briefly outlive the owner.
struct Passing {
	explicit Passing(std::unique_ptr<ForwardingExchange> given, std::chrono::milliseconds silence_timeout)
	    : call(std::move(given)), silence(silence_timeout)
	{
	}

	void read();
	bool keep(const std::string &data); // false: the owner has released the stream

	const std::unique_ptr<ForwardingExchange> call;
	const std::chrono::milliseconds silence;
	std::mutex mutex; // guards the members below
	std::condition_variable taken;
	std::string ready;
	bool has_ended = false, is_let_go = false;
	std::function<void()> wake;
};

bool Passing::keep(const std::string &data)
{
	std::function<void()> ring;
	{
		std::unique_lock lock(mutex);
		taken.wait(lock, [&] {
			return is_let_go || ready.empty() ||
			       ready.size() + data.size() <= forwarding_stream_bytes;
		});
		if (is_let_go)
			return false;
		ready += data;
		ring = wake;
	}
	if (ring)
		ring();
	return true;
}

void Passing::read()
{
	v1::HopReplyPiece piece;
	while (call->read(piece, within(silence)) && piece.data().size() <= forwarding_chunk_bytes)
		if (!piece.data().empty() && !keep(piece.data()))
			break;
	call->let_go();
	(void)call->finish(within(silence));
	std::function<void()> ring;
	{
		const std::scoped_lock lock(mutex);
		has_ended = true;
		ring = wake;
	}
	if (ring)
		ring();
}

class PassedStream final : public ForwardedStream {
public:
	explicit PassedStream(std::shared_ptr<Passing> passing)
	    : passing_(std::move(passing)), reader_([passing = passing_] { passing->read(); })
	{
	}
	~PassedStream() override
	{
		{
			const std::scoped_lock lock(passing_->mutex);
			passing_->is_let_go = true;
			passing_->wake = nullptr;
		}
		passing_->call->let_go();
		passing_->taken.notify_all();
		if (reader_.get_id() == std::this_thread::get_id()) // wake() has released the last owner
			reader_.detach();
		else
			reader_.join();
	}
	PassedStream(const PassedStream &) = delete;
	PassedStream &operator=(const PassedStream &) = delete;

	[[nodiscard]] std::string take() override
	{
		const std::scoped_lock lock(passing_->mutex);
		passing_->taken.notify_all();
		return std::exchange(passing_->ready, {});
	}
	[[nodiscard]] bool ended() const override
	{
		const std::scoped_lock lock(passing_->mutex);
		return passing_->has_ended;
	}
	void on_ready(std::function<void()> wake) override
	{
		bool is_now = false;
		{
			const std::scoped_lock lock(passing_->mutex);
			passing_->wake = wake;
			is_now = passing_->has_ended || !passing_->ready.empty();
		}
		if (is_now && wake)
			wake();
	}

private:
	const std::shared_ptr<Passing> passing_;
	std::thread reader_;
};

} // namespace

std::shared_ptr<ForwardedStream> pass_stream_on(std::unique_ptr<ForwardingExchange> exchange,
						std::chrono::milliseconds silence)
{
	return std::make_shared<PassedStream>(std::make_shared<Passing>(std::move(exchange), silence));
}

} // namespace neuwerk::cluster
