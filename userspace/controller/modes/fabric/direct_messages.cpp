// Matches each response to its request by id, member and fabric, and runs handlers on bounded worker pools.
#include "controller/modes/fabric/direct_messages.h"

#include "base/error_codes.h"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/unknown_field_set.h>
#include <pthread.h>

#include <algorithm>
#include <thread>

namespace neuwerk::daemon {

class DirectMessages::Workers {
public:
	static constexpr std::size_t request_limit_count = 64, task_limit_count = 65'536;

	Workers(std::size_t thread_count, const std::string &name)
	{
		constexpr std::size_t name_limit_bytes = 15;
		while (threads_.size() < thread_count)
			pthread_setname_np(threads_.emplace_back([this] { tasks_.run(); }).native_handle(),
					   ("nw-" + name).substr(0, name_limit_bytes).c_str());
	}
	~Workers()
	{
		stop();
	}

	// Drops the task if `limit_count` tasks are unfinished.
	void post(std::size_t limit_count, std::function<void()> task)
	{
		if (unfinished_count_ >= limit_count)
			return;
		unfinished_count_++;
		boost::asio::post(tasks_, [this, task = std::move(task)] {
			task();
			unfinished_count_--;
		});
	}
	void stop()
	{
		tasks_.stop();
		threads_.clear();
	}

private:
	std::atomic<std::size_t> unfinished_count_ = 0;
	boost::asio::io_context tasks_;
	boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{tasks_.get_executor()};
	std::vector<std::jthread> threads_;
};

DirectMessages::DirectMessages()
{
	add_handler(Message::KIND_NOT_SET, [](Link &, fabric::NodeId, const Message &) {
		return response_of(
			fail(ErrorKind::invalid_argument, "this release does not know the question"));
	});
}

void DirectMessages::add_handler(Message::KindCase kind, Handler handler, std::size_t own_thread_count)
{
	handlers_.emplace(kind, Registration{std::move(handler), own_thread_count});
}

std::uint64_t DirectMessages::add_response_handler(ResponseHandler handler)
{
	response_handlers_.emplace(++last_id_, std::move(handler));
	return last_id_;
}

void DirectMessages::send(const Link &link, std::vector<fabric::NodeId> members, const Message &message)
{
	link.post([&handler = response_handlers_.at(message.id()), members = std::move(members),
		   bytes = message.SerializeAsString()](fabric::Fabric &own) {
		for (const fabric::NodeId member : members)
			if (const auto sent = own.send_direct(member, bytes); !sent)
				handler(member, response_of(std::unexpected(sent.error())));
	});
}

void DirectMessages::start()
{
	shared_workers_ = std::make_shared<Workers>(1, "requests");
	for (auto &[kind, each] : handlers_)
		each.workers = each.own_thread_count == 0
				       ? shared_workers_
				       : std::make_shared<Workers>(
						 each.own_thread_count,
						 Message::descriptor()->FindFieldByNumber(kind)->name());
}

void DirectMessages::stop()
{
	for (auto &[kind, each] : handlers_)
		if (each.workers)
			each.workers->stop();
}

void DirectMessages::post(std::function<void()> task)
{
	shared_workers_->post(Workers::task_limit_count, std::move(task));
}

void DirectMessages::post_like_request(const Link &link, Message::KindCase kind, std::function<void()> task)
{
	link.post([&found = handlers_.at(kind), task = std::move(task)](fabric::Fabric &) {
		found.workers->post(Workers::request_limit_count, task);
	});
}

void DirectMessages::receive(Link &link, fabric::NodeId from, std::string_view bytes)
{
	Message message;
	if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
		return;
	message.DiscardUnknownFields(); // The response must not repeat a request of a later release.
	if (message.has_answer())
		return complete(link, from, message);
	const Registration &found = handlers_.at(
		handlers_.contains(message.kind_case()) ? message.kind_case() : Message::KIND_NOT_SET);
	auto respond = [&found, &link, from, message = std::move(message)]() mutable {
		Response response = found.handler(link, from, message);
		*message.mutable_answer() = std::move(response);
		(void)link.call([&](fabric::Fabric &own) {
			return own.send_direct(from, message.SerializeAsString());
		});
	};
	found.workers->post(Workers::request_limit_count, std::move(respond));
}

DirectMessages::Responses DirectMessages::request(const Link &link,
						  const std::vector<fabric::NodeId> &members, Message message,
						  Duration timeout, Until until)
{
	Pending pending{link, members, Responses(members.size())};
	std::unique_lock lock(mutex_);
	message.set_id(++last_id_);
	pending_[message.id()] = &pending;
	lock.unlock();
	const std::string bytes = message.SerializeAsString();
	for (const fabric::NodeId member : members) {
		if (const auto sent =
			    link.call([&](fabric::Fabric &own) { return own.send_direct(member, bytes); });
		    !sent) {
			*message.mutable_answer() = response_of(std::unexpected(sent.error()));
			message.mutable_answer()->set_status(
				sent.error().kind == ErrorKind::unavailable ? 502 : 413);
			complete(link, member, message);
		}
	}
	const auto is_success = [](const std::optional<Response> &response) {
		return response && response->status() == 200;
	};
	lock.lock();
	completed_.wait_for(lock, timeout, [&] {
		return is_cancelled_ ||
		       std::ranges::all_of(pending.responses, &std::optional<Response>::has_value) ||
		       (until == Until::first_success && std::ranges::any_of(pending.responses, is_success));
	});
	pending_.erase(message.id());
	return std::move(pending.responses);
}

void DirectMessages::complete(const Link &link, fabric::NodeId from, const Message &response)
{
	if (const auto handler = response_handlers_.find(response.id()); handler != response_handlers_.end())
		return handler->second(from, response.answer());
	const std::lock_guard lock(mutex_);
	const auto found = pending_.find(response.id());
	if (found == pending_.end() || &found->second->link != &link)
		return;
	Pending &pending = *found->second;
	for (std::size_t i = 0; i < pending.members.size(); i++)
		if (pending.members[i] == from)
			pending.responses[i] = response.answer();
	completed_.notify_all();
}

void DirectMessages::cancel_requests()
{
	const std::lock_guard lock(mutex_);
	is_cancelled_ = true;
	completed_.notify_all();
}

DirectMessages::Response DirectMessages::response_of(const Result<std::string> &body)
{
	Response response;
	response.set_status(body ? 200 : codes_of(body.error().kind).http_status);
	response.set_body(body ? *body : body.error().what);
	return response;
}

} // namespace neuwerk::daemon
