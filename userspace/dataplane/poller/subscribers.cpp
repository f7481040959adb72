// One thread takes events off the ring and gives each subscriber a copy.
#include "dataplane/poller/subscribers.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string>

namespace neuwerk::dataplane {

namespace {

// After a delivery the reader lets events gather: woken for each, it would cost more than their flows.
constexpr auto gathering_time = std::chrono::milliseconds(2), busy_gathering_time = 4 * gathering_time;
constexpr std::size_t busy_event_count = 64; // since the previous pause

} // namespace

Subscribers::Subscribers()
    : queues_({.queue_limit = queue_limit_count,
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
	arrived_ = Fd(eventfd(0, EFD_CLOEXEC));
	if (!arrived_)
		return fail(ErrorKind::internal,
			    std::string("cannot make an eventfd: ") + std::strerror(errno));
	thread_ = std::thread([this] { distribute(); });
	return {};
}

void Subscribers::stop()
{
	if (!thread_.joinable())
		return;
	stopping_ = true;
	const std::uint64_t one = 1;
	(void)!write(arrived_.get(), &one, sizeof(one));
	thread_.join();
}

Subscribers::~Subscribers()
{
	stop();
}

void Subscribers::event(const nw_event &event, const FlowTraffic &traffic)
{
	ring_.push({{event, traffic.out.packets, traffic.out.bytes, traffic.in.packets, traffic.in.bytes},
		    {},
		    traffic.details});
}

void Subscribers::mismatch(const nw_event &event, const std::string &server_name)
{
	ring_.push({{event}, server_name});
}

void Subscribers::tls_denied(const nw_event &event, const std::string &server_name, const std::string &detail)
{
	ring_.push({{event}, server_name + '\n' + detail});
}

// The reader raises its flag before it looks a last time, so either it sees the event or this side sees the
// flag.
void Subscribers::flush()
{
	if (ring_.is_empty())
		return;
	std::atomic_thread_fence(std::memory_order_seq_cst);
	if (!reader_sleeps_.load(std::memory_order_relaxed) || !reader_sleeps_.exchange(false))
		return;
	const std::uint64_t one = 1;
	(void)!write(arrived_.get(), &one, sizeof(one)); // an eventfd far from its limit does not block
}

void Subscribers::distribute()
{
	for (std::size_t delivered = 0; !stopping_;) {
		if (const std::size_t count = deliver(); count > 0) {
			delivered += count;
			if (count < batch_limit_count) {
				std::this_thread::sleep_for(
					delivered < busy_event_count ? gathering_time : busy_gathering_time);
				delivered = 0;
			}
			continue;
		}
		reader_sleeps_ = true;
		std::atomic_thread_fence(std::memory_order_seq_cst);
		if (deliver() > 0) {
			reader_sleeps_ = false;
			continue;
		}
		std::uint64_t count = 0;
		(void)!read(arrived_.get(), &count, sizeof(count));
	}
}

// One batch off the ring; says how many events it has.
std::size_t Subscribers::deliver()
{
	v1::EventBatch batch;
	const std::size_t expected = std::min<std::size_t>(ring_.size(), batch_limit_count);
	batch.mutable_records()->reserve(expected * sizeof(EventRecord));
	batch.mutable_flow_details()->reserve(expected * sizeof(model::FlowDetails));
	std::size_t count = 0;
	for (; count < batch_limit_count; count++) {
		const auto event = ring_.pop();
		if (!event)
			break;
		append(batch, event->record, event->server_name, event->details);
	}
	if (count == 0)
		return 0;
	batch.set_lost(ring_.lost() - reported_ring_losses_);
	reported_ring_losses_ += batch.lost();
	queues_.publish(batch);
	backlog_.add(batch);
	return count;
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
