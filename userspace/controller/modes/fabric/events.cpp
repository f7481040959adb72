// Sends events to the fabrics, and passes received events to the log and the feed.
#include "controller/modes/fabric/events.h"

#include "base/log.h"
#include "base/printable.h"
#include "base/spelling.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "base/unix_time.h"
#include "cluster/fabric/signed_event.h"

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

// Guarded topics and the other topics each have this rate limit on a node.
constexpr Duration event_interval = 5ms, event_burst = 5000 * event_interval;
constexpr std::size_t subject_limit_bytes = 256, actor_limit_bytes = 128;

Result<Restriction> draft_of(const EventRequest &request, std::int64_t now_ms)
{
	Restriction draft{request.topic,
			  std::string(trimmed(request.subject)),
			  0,
			  now_ms,
			  request.ttl_s ? now_ms + *request.ttl_s * 1000 : never_ms,
			  printable(request.actor.substr(0, actor_limit_bytes)),
			  request.payload};
	if (draft.subject.empty() || draft.subject.size() > subject_limit_bytes ||
	    printable(draft.subject) != draft.subject)
		return fail(ErrorKind::invalid_argument,
			    text("subject: it has 1 to ", subject_limit_bytes, " bytes on one line"));
	if (const std::size_t bytes = draft.subject.size() + to_payload(draft).size();
	    bytes > fabric::event_limit_bytes)
		return fail(ErrorKind::invalid_argument,
			    text("payload: the event has ", bytes, " bytes with it, the limit is ",
				 fabric::event_limit_bytes));
	return draft;
}

void warn_of_ignoring_members(const Link &link, std::vector<std::string> &warnings)
{
	const auto count = std::ranges::count_if(link.members(), [&](const fabric::Member &member) {
		return is_up(member) && !member.about.empty() && !link.trust().is_accepted_by(member);
	});
	if (count != 0)
		warnings.push_back(
			text("fabric ", link.config().name, ": ", count, " of its members ignore it: add ",
			     crypto::to_base64(link.trust().own().public_key), " to their event_acl",
			     link.trust().trusts_key()
				     ? ", or run `neuwerkctl cluster merge` on those that are separate"
				     : ""));
}

} // namespace

void FabricEvents::add_topics(const std::vector<EventTopic> &topics)
{
	topics_.insert(topics_.begin(), topics.begin(), topics.end());
}

Result<EventTopic> FabricEvents::public_topic(const std::string &name) const
{
	if (name.starts_with("custom.") && name.size() <= fabric::label_limit_bytes &&
	    name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-") == std::string::npos)
		return EventTopic();
	std::string known;
	for (const EventTopic &topic : topics_) {
		if (topic.is_internal)
			continue;
		if (topic.name == name)
			return topic;
		known += text(topic.name, ", ");
	}
	return fail(ErrorKind::invalid_argument,
		    text("topic: it is ", known, "or custom. and a name in lower case"));
}

Result<EmittedEvent> FabricEvents::validate(const EventTopic &topic, EventRequest &request) const
{
	auto draft = (topic.prepare ? topic.prepare(request) : Result<>()).and_then([&] {
		return draft_of(request, log_.now_ms());
	});
	if (const auto link = request.fabric.empty() ? nullptr : links_.find(request.fabric); !draft || !link)
		return std::unexpected(draft ? link.error() : draft.error());
	EmittedEvent event{std::move(*draft)};
	NW_TRY(topic.check ? topic.check(request, event) : Result<>());
	if (log_.read([&](const Restrictions &all) {
		    return all.is_full(topic.name) && !all.find(topic.name, event.restriction.subject);
	    }))
		return fail(ErrorKind::conflict, text(Restrictions::limit_count, " events ", topic.name,
						      " are remembered: no other is taken until some end"));
	return event;
}

Result<> FabricEvents::check_rate(std::string_view topic)
{
	const Instant now = std::chrono::steady_clock::now();
	const std::lock_guard lock(mutex_);
	Instant &mark = rate_marks_.at(fabric::is_guarded(topic) ? 0 : 1);
	if (mark > now + event_burst)
		return fail(ErrorKind::unavailable, text("this node emits at most ", 1s / event_interval,
							 " events a second: try again"));
	mark = std::max(mark, now) + event_interval;
	return {};
}

Result<EmittedEvent> FabricEvents::broadcast(EmittedEvent event, const std::string &only_fabric)
{
	const Restriction &what = event.restriction;
	NW_TRY(check_rate(what.topic));
	const std::int64_t now_ms = log_.now_ms();
	fabric::Event wire{what.topic, what.subject, to_payload(what), "", now_ms};
	wire.stamp = log_.read([&](const Restrictions &all) {
		const Restriction *before = all.find(what.topic, what.subject);
		return std::max(static_cast<std::uint64_t>(now_ms) << 16, before ? before->stamp + 1 : 0);
	});
	if (links_.all().empty())
		receive("", wire);
	const bool is_clock_wrong = std::abs(unix_ms() - now_ms) > fabric::clock_lead_limit_ms;
	for (const auto &link : links_.all()) {
		const std::string &name = link->config().name;
		if (!only_fabric.empty() && name != only_fabric)
			continue;
		const auto emitted = link->call([&](fabric::Fabric &own) {
			return is_clock_wrong ? fail(ErrorKind::unavailable,
						     text("fabric ", name, ": ", wrong_clock_warning))
					      : own.emit(wire);
		});
		if (!emitted && what.topic.starts_with("custom."))
			return std::unexpected(emitted.error());
		event.fabrics.push_back(name);
		if (emitted)
			continue;
		// The event log of the fabric is unavailable, so only RestrictionSync spreads this event.
		const crypto::SigningKey &signer = link->trust().own();
		receive(name, fabric::sign_event(name, wire, {signer.public_key, signer.private_pkcs8},
						 std::hash<std::string>()(crypto::random_uuid())));
		event.warnings.push_back("it spreads more slowly than usual: " + emitted.error().what);
	}
	return event;
}

void FabricEvents::await_delivery(EmittedEvent &event) const
{
	for (const std::string &name : event.fabrics) {
		if (deliver_(*links_.find(name).value(), event.restriction))
			event.has_reached_peer = true;
		else
			event.warnings.push_back(text("fabric ", name,
						      ": it reached no peer, so it applies only to this node "
						      "until another member is reachable"));
	}
}

Result<EmittedEvent> FabricEvents::emit(EventRequest request)
{
	const auto topic = NW_TRY(public_topic(request.topic));
	auto valid = NW_TRY(validate(topic, request));
	auto event = NW_TRY(broadcast(std::move(valid), request.fabric));
	await_delivery(event);
	std::ranges::move(log_.flush(), std::back_inserter(event.warnings));
	if (fabric::is_guarded(request.topic))
		for (const std::string &name : event.fabrics)
			warn_of_ignoring_members(*links_.find(name).value(), event.warnings);
	if (event.fabrics.empty() && topic.on_local)
		topic.on_local(event);
	if (topic.on_emitted)
		topic.on_emitted(request, event);
	return event;
}

void FabricEvents::receive(const std::string &fabric, const fabric::Event &event)
{
	const std::lock_guard receiving(receive_mutex_);
	if (log_.novelty_of(fabric, event) == SignedRestrictions::Novelty::held)
		return;
	Restriction content = read_event(event);
	content = log_.read([&](const Restrictions &all) { return all.bounded(std::move(content)); });
	if (log_.append(fabric, event) && fabric::is_guarded(event.topic))
		log::info(text(
			"event ", event.topic, ' ', content.subject, " by ", content.by,
			content.until_ms == never_ms
				? ""
				: ", until " + format_time(std::clamp<std::int64_t>(
						       content.until_ms, 0, crypto::for_ever.until_s * 1000)),
			fabric.empty() ? ""
				       : text(", in fabric ", fabric, ", signed by ",
					      crypto::to_base64(event.signer))));
	feed_.publish(fabric, event);
	const bool is_known =
		std::ranges::count(topics_, std::string_view(event.topic), &EventTopic::name) != 0;
	const std::lock_guard lock(mutex_);
	counts_[is_known ? event.topic : "custom"]++;
}

std::map<std::string, std::uint64_t> FabricEvents::counts() const
{
	const std::lock_guard lock(mutex_);
	return counts_;
}

} // namespace neuwerk::daemon
