// The engine as other threads see it: what they ask is queued, or answered from what was published.
#include "base/text.h"
#include "store/consensus/engine.h"

#include "store/consensus/leader_timeout.h"

#include <algorithm>
#include <future>
#include <utility>

namespace neuwerk::consensus {

Error Engine::stopping_error()
{
	return {ErrorKind::unavailable, "write: the store is stopping; try again after the restart"};
}

Error Engine::failed_error()
{
	return {ErrorKind::unavailable,
		"write: the store has failed and is not written any more; the command may have been stored"};
}

// Under the mutex.
Result<> Engine::admit(const std::string &command) const
{
	if (failed_)
		return std::unexpected(failed_error());
	if (stopping_)
		return std::unexpected(stopping_error());
	if (command.size() > options_.limits.command_bytes)
		return fail(ErrorKind::invalid_argument, text("write: the record is too large: ",
							      command.size(), " bytes after compression, ",
							      options_.limits.command_bytes, " are allowed"));
	if (commands_.size() >= options_.limits.queue_commands ||
	    command_bytes_ + command.size() > std::max(options_.limits.queue_bytes, command.size()))
		return fail(ErrorKind::resource_exhausted, text("write: too many writes are waiting (",
								commands_.size(), "): try again later"));
	return {};
}

void Engine::propose(std::string command, Done done)
{
	Result<> admitted;
	bool is_first = false; // otherwise the engine was woken already
	{
		const std::lock_guard lock(mutex_);
		admitted = admit(command);
		if (admitted) {
			is_first = commands_.empty();
			command_bytes_ += command.size();
			commands_.push_back({std::move(command), std::move(done)});
		}
	}
	if (is_first)
		arrived_.notify_one();
	if (!admitted)
		done(std::unexpected(admitted.error()));
}

bool Engine::post(Task task)
{
	{
		const std::lock_guard lock(mutex_);
		if (stopping_ || failed_)
			return false;
		tasks_.push_back(std::move(task));
	}
	arrived_.notify_one();
	return true;
}

Result<> Engine::call(std::function<Result<>()> task)
{
	auto answer = std::make_shared<std::promise<Result<>>>();
	auto answered = answer->get_future();
	const bool posted = post([answer, task = std::move(task)](bool works) {
		answer->set_value(works ? task() : std::unexpected(failed_error()));
	});
	if (!posted)
		return std::unexpected(stopping_error());
	return answered.get();
}

// A lone voter has applied what it has acknowledged; the others ask the leader.
Result<Index> Engine::read_barrier()
{
	{
		const std::lock_guard lock(mutex_);
		if (failed_)
			return std::unexpected(failed_error());
		if (is_alone_)
			return status_->applied_index;
	}
	auto answer = std::make_shared<std::promise<Result<Index>>>();
	auto answered = answer->get_future();
	const bool posted = post([this, answer](bool works) {
		const auto done = [answer](Result<Index> index) { answer->set_value(std::move(index)); };
		if (!works)
			return done(std::unexpected(failed_error()));
		// On a full disk nothing arrives of what others write now.
		const bool may_wait = role_ == Role::leader || !is_full();
		const Duration patience = may_wait ? options_.timing.answer
						   : patience_without_leader * options_.timing.election;
		const std::string read = encode_proposal(next_id(), {});
		waiting_.add_read(read, done, std::chrono::steady_clock::now() + patience);
		ask_for_index(read);
	});
	if (!posted)
		return std::unexpected(stopping_error());
	return answered.get();
}

Result<> Engine::make_durable()
{
	return call([this] {
		auto durable = machine_.make_durable();
		if (!durable)
			task_failure_ = durable.error();
		return durable;
	});
}

Status Engine::status() const
{
	const auto free_bytes = free_bytes_now();
	const auto room = has_room(free_bytes);
	std::unique_lock lock(mutex_);
	const auto published = status_;
	const bool is_alone = is_alone_, stopping = stopping_, failed = failed_;
	lock.unlock(); // every request asks: the copy is made beside it
	Status status = *published;
	status.disk.free_bytes = free_bytes;
	const bool has_leader = status.leader != 0 || is_alone;
	status.accepts_writes = room && has_leader && !failed && !stopping;
	if (!has_leader)
		status.detail = "no leader is known";
	if (!room)
		status.detail = room.error().what;
	if (stopping)
		status.detail = stopping_error().what;
	if (failed)
		status.detail = failed_error().what;
	return status;
}

Result<> Engine::change_members(std::vector<MemberChange> steps)
{
	return call([this, steps = std::move(steps)] { return driver_->change(steps); });
}

Result<> Engine::transfer_leadership(NodeId to)
{
	return call([this, to] { return to == 0 ? transfer_to_furthest() : transfer_to(to); });
}

void Engine::receive(Message message, std::string image_path)
{
	// An append without its entries still says what is committed of those that are here: clients wait for
	// what this node has proposed while it led.
	if (message.kind == MessageKind::append && !message.entries.empty() && is_full())
		message.entries.clear();
	const std::size_t bytes = memory_bytes(message);
	{
		const std::lock_guard lock(mutex_);
		const bool fits =
			messages_.size() < options_.limits.queue_messages &&
			message_bytes_ + bytes <= std::max(options_.limits.queue_message_bytes, bytes);
		if (fits && !stopped_ && !failed_) {
			message_bytes_ += bytes;
			messages_.push_back({std::move(message), std::move(image_path), bytes});
			image_path.clear();
		}
	}
	arrived_.notify_one();
	if (!image_path.empty())
		remove_file(image_path);
}

void Engine::report_unreachable(NodeId node)
{
	(void)post([this, node](bool works) {
		if (works)
			driver_->report_unreachable(node);
	});
}

void Engine::report_snapshot(NodeId node, bool arrived)
{
	(void)post([this, node, arrived](bool works) {
		if (works)
			driver_->report_snapshot(node, arrived);
	});
}

void Engine::stop()
{
	bool leads = false;
	{
		const std::lock_guard lock(mutex_);
		leads = status_->role == Role::leader && !is_alone_ && !stopping_ && !failed_;
	}
	if (leads && transfer_leadership(0)) {
		std::unique_lock lock(mutex_);
		published_.wait_for(lock, options_.timing.election,
				    [this] { return status_->role != Role::leader || failed_; });
	}
	{
		const std::lock_guard lock(mutex_);
		stopping_ = true;
		finish_until_ = std::chrono::steady_clock::now() + options_.timing.stop;
	}
	arrived_.notify_one();
	if (thread_.joinable())
		thread_.join();
	if (imaging_.joinable())
		imaging_.join();
}

} // namespace neuwerk::consensus
