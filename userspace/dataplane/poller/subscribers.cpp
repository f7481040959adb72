// One thread takes events off the ring and gives each subscriber a copy.
#include "dataplane/poller/subscribers.h"

#include <string>

namespace neuwerk::dataplane {

Subscribers::Subscribers(std::chrono::nanoseconds batch_period)
    : batch_period_(batch_period),
      queues_({.queue_limit = queue_limit_count,
	       .overflow = Overflow::drop_oldest,
	       .size_of = count_of,
	       .loss_of = [](const v1::EventBatch &batch) -> std::size_t {
		       return count_of(batch) + batch.lost();
	       },
	       .report_loss = [](v1::EventBatch &batch,
				 std::uint64_t lost) { batch.set_lost(batch.lost() + lost); }})
{
}

Result<> Subscribers::start()
{
	return Sleep::over({}).transform([this](Sleep &&sleep) {
		sleep_ = std::move(sleep);
		thread_ = std::thread([this] { distribute(); });
	});
}

void Subscribers::stop()
{
	if (!thread_.joinable())
		return;
	stopping_ = true;
	sleep_.wake();
	thread_.join();
	while (!ring_.is_empty())
		deliver();
	queues_.close();
	backlog_.close();
}

Subscribers::~Subscribers()
{
	stop();
}

void Subscribers::push(QueuedEvent event)
{
	const auto kind = event.record.event.kind;
	ring_.push(std::move(event));
	if (kind != NW_EVENT_flow_started && kind != NW_EVENT_flow_ended)
		has_sample_ = true;
}

void Subscribers::event(const nw_event &event, const FlowTraffic &traffic)
{
	push({{event, traffic.out.packets, traffic.out.bytes, traffic.in.packets, traffic.in.bytes},
	      traffic.server_name,
	      traffic.details});
}

void Subscribers::mismatch(const nw_event &event, const std::string &server_name)
{
	push({{event}, server_name});
}

void Subscribers::tls_denied(const nw_event &event, const std::string &server_name, const std::string &detail)
{
	push({{event}, server_name + '\n' + detail});
}

bool Subscribers::is_wait_over(std::size_t awaited_count) const
{
	return ring_.size() >= (has_sample_ && awaits_sample_ ? 1 : awaited_count);
}

// The reader sets awaited_count_ before it reads the ring's size, so one side sees the other's write.
void Subscribers::flush()
{
	if (ring_.is_empty())
		return;
	std::atomic_thread_fence(std::memory_order_seq_cst);
	std::size_t awaited = awaited_count_.load(std::memory_order_relaxed);
	if (awaited != 0 && is_wait_over(awaited) && awaited_count_.compare_exchange_strong(awaited, 0))
		sleep_.wake();
}

void Subscribers::await_events(std::size_t count, std::optional<std::uint64_t> timeout_ns)
{
	awaited_count_ = count;
	std::atomic_thread_fence(std::memory_order_seq_cst);
	if (!is_wait_over(count))
		sleep_.wait_until(timeout_ns ? now_monotonic_ns() + *timeout_ns : Sleep::never_ns);
	awaited_count_ = 0;
}

void Subscribers::distribute()
{
	constexpr std::chrono::nanoseconds sample_period = std::chrono::milliseconds(8);
	while (!stopping_) {
		if (ring_.is_empty()) {
			await_events(1, std::nullopt);
			continue;
		}
		awaits_sample_ = !has_sample_.exchange(false);
		deliver();
		await_events(batch_limit_count, (awaits_sample_ ? batch_period_ : sample_period).count());
	}
}

// Takes one batch from the ring, which is not empty.
void Subscribers::deliver()
{
	v1::EventBatch batch;
	const std::size_t expected = std::min<std::size_t>(ring_.size(), batch_limit_count);
	batch.mutable_records()->reserve(expected * sizeof(EventRecord));
	batch.mutable_flow_details()->reserve(expected * sizeof(model::FlowDetails));
	for (std::size_t count = 0; count < batch_limit_count; count++) {
		const auto event = ring_.pop();
		if (!event)
			break;
		append(batch, event->record, event->server_name, event->details);
	}
	batch.set_lost(ring_.lost() - reported_ring_losses_);
	reported_ring_losses_ += batch.lost();
	queues_.publish(batch);
	backlog_.add(batch);
}

std::shared_ptr<Subscribers::Subscription> Subscribers::subscribe()
{
	return queues_.subscribe();
}

std::uint64_t Subscribers::lost() const
{
	return ring_.lost() + queues_.lost();
}

} // namespace neuwerk::dataplane
