// An answer counts only from the member that was asked, in the fabric where it was.
#include "daemon/gossip/questions.h"

#include "base/error_codes.h"

#include <algorithm>

namespace neuwerk::daemon {

Questions::Answers Questions::ask(const Link &link, const std::vector<fabric::NodeId> &members,
				  v1::gossip::Direct question, Duration patience, Until until)
{
	Open open{link, members, Answers(members.size())};
	std::unique_lock lock(mutex_);
	question.set_id(++last_id_);
	open_[question.id()] = &open;
	lock.unlock();
	const std::string message = question.SerializeAsString();
	for (const fabric::NodeId member : members) {
		if (const auto sent =
			    link.call([&](fabric::Fabric &own) { return own.send_direct(member, message); });
		    !sent) {
			*question.mutable_answer() = answer_of(tl::unexpected(sent.error()));
			question.mutable_answer()->set_status(
				sent.error().kind == ErrorKind::unavailable ? 502 : 413);
			hear(link, member, question);
		}
	}
	const auto is_success = [](const std::optional<Answer> &answer) {
		return answer && answer->status() == 200;
	};
	lock.lock();
	answered_.wait_for(lock, patience, [&] {
		return is_closed_ || std::ranges::all_of(open.answers, &std::optional<Answer>::has_value) ||
		       (until == Until::first_success && std::ranges::any_of(open.answers, is_success));
	});
	open_.erase(question.id());
	return std::move(open.answers);
}

void Questions::hear(const Link &link, fabric::NodeId from, const v1::gossip::Direct &answer)
{
	const std::lock_guard lock(mutex_);
	const auto found = open_.find(answer.id());
	if (found == open_.end() || &found->second->link != &link)
		return;
	Open &open = *found->second;
	for (std::size_t i = 0; i < open.members.size(); i++)
		if (open.members[i] == from)
			open.answers[i] = answer.answer();
	answered_.notify_all();
}

void Questions::close()
{
	const std::lock_guard lock(mutex_);
	is_closed_ = true;
	answered_.notify_all();
}

Questions::Answer Questions::answer_of(const Result<std::string> &body)
{
	Answer answer;
	answer.set_status(body ? 200 : codes_of(body.error().kind).http_status);
	answer.set_body(body ? *body : body.error().what);
	return answer;
}

} // namespace neuwerk::daemon
