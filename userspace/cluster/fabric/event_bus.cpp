// Authorises events and delivers them in order.
#include "cluster/fabric/event_bus.h"
#include "cluster/fabric/keys.h"
#include "cluster/fabric/signed_event.h"

#include "base/text.h"

namespace neuwerk::fabric {

namespace {

constexpr std::string_view event_label = "event";
constexpr std::chrono::milliseconds retention = event_retention;
constexpr std::size_t retained_count = 10'000; // per log; also limits the events held for reordering
constexpr std::size_t stream_limit_count = 4 * member_limit_count;
constexpr Duration gap_timeout = std::chrono::seconds(2);

// Every field derives from signed data, so no other member can delete an event or extend its lifetime.
wire::Entry entry_of(const wire::Event &event, const wire::Signed &message)
{
	wire::Entry entry;
	entry.set_origin(node_of(message.public_key()));
	entry.set_key(big_endian(entry.origin()) + big_endian(event.stream()) + big_endian(event.sequence()));
	entry.set_stamp(event.stamp());
	entry.set_expires_ms(wall_ms_of(event.stamp()) + retention.count());
	return entry;
}

wire::Event fields_of(const Event &event, std::uint64_t stream, std::uint64_t sequence)
{
	wire::Event fields;
	fields.set_topic(event.topic);
	fields.set_subject(event.subject);
	fields.set_payload(event.payload);
	fields.set_stream(stream);
	fields.set_sequence(sequence);
	fields.set_stamp(event.stamp);
	return fields;
}

Event event_of(const wire::Event &fields, const wire::Signed &message, const std::string &record)
{
	return {fields.topic(),
		fields.subject(),
		fields.payload(),
		message.public_key(),
		wall_ms_of(fields.stamp()),
		fields.stamp(),
		record};
}

} // namespace

Event sign_event(std::string_view fabric, const Event &event, const NodeKey &key, std::uint64_t stream)
{
	const wire::Event fields = fields_of(event, stream, 1);
	const wire::Signed message = sign_for(fabric, event_label, fields.SerializeAsString(), key);
	return event_of(fields, message, message.SerializeAsString());
}

std::optional<Event> decode_event(const std::string &record)
{
	wire::Signed message;
	wire::Event fields;
	if (record.size() > datagram_limit_bytes || !message.ParseFromString(record) ||
	    !fields.ParseFromString(message.body()))
		return std::nullopt;
	return event_of(fields, message, record);
}

bool is_genuine_event(std::string_view fabric, const std::string &record)
{
	wire::Signed message;
	return message.ParseFromString(record) && is_genuine_in(fabric, event_label, message);
}

EventBus::EventBus(Context &context, Replication &replication) : context_(context), replication_(replication)
{
	// Configured map names cannot contain a slash, so these cannot collide.
	for (const auto &[log, name] : {std::pair{&guarded_, "/events"}, {&custom_, "/custom"}}) {
		log->stream = context.random.next();
		log->replica = &replication.add(
			{.name = name,
			 .max_lifetime = retention,
			 .limit_count = retained_count,
			 .is_secret = true},
			[this, log = log](const wire::Entry &entry) { return admit(*log, entry); });
	}
}

EventBus::Log &EventBus::log_of(std::string_view topic)
{
	return is_guarded(topic) ? guarded_ : custom_;
}

Result<> EventBus::check(const Event &event) const
{
	const std::string &topic = event.topic;
	if (topic.empty() || topic.size() > label_limit_bytes ||
	    topic.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-") != std::string::npos)
		return fail(ErrorKind::invalid_argument, text("event: topic: it has 1 to ", label_limit_bytes,
							      " characters of a-z, 0-9, '.', '_' and '-'"));
	if (const std::size_t bytes = event.subject.size() + event.payload.size(); bytes > event_limit_bytes)
		return fail(ErrorKind::invalid_argument,
			    text("event ", topic, ": subject and payload have ", bytes,
				 " bytes, the limit is ", event_limit_bytes));
	if (is_guarded(topic) && !context_.listener.may_emit(topic, event.signer))
		return fail(ErrorKind::forbidden,
			    text("event ", topic, ": this node may emit only custom.*"));
	return {};
}

Result<> EventBus::emit(const Event &event)
{
	const NodeKey &key = is_guarded(event.topic) ? context_.event_key() : context_.settings.node_key;
	Event ours{event.topic, event.subject, event.payload, key.public_key};
	NW_TRY(check(ours));
	const auto stamp = NW_TRY(replication_.next_stamp(event.stamp));
	Log &log = log_of(event.topic);
	ours.stamp = stamp;
	const wire::Event fields = fields_of(ours, log.stream, ++log.sequence);
	const wire::Signed message = context_.sign(event_label, fields.SerializeAsString(), key);
	wire::Entry entry = entry_of(fields, message);
	entry.set_value(message.SerializeAsString());
	replication_.write(*log.replica, entry);
	ours.record = entry.value();
	ours.emitted_ms = wall_ms_of(stamp);
	context_.listener.on_event(ours);
	return {};
}

void EventBus::restore(std::string_view record)
{
	wire::Signed message;
	wire::Event fields;
	if (!message.ParseFromString(std::string(record)) || !fields.ParseFromString(message.body()))
		return;
	wire::Entry entry = entry_of(fields, message);
	entry.set_value(std::string(record));
	replication_.take(*log_of(fields.topic()).replica, entry);
}

bool EventBus::admit(const Log &log, const wire::Entry &entry)
{
	wire::Signed message;
	wire::Event fields;
	if (!message.ParseFromString(entry.value()) || !fields.ParseFromString(message.body()))
		return false;
	const wire::Entry due = entry_of(fields, message);
	Event event = event_of(fields, message, entry.value());
	if (entry.key() != due.key() || entry.stamp() != due.stamp() || entry.origin() != due.origin() ||
	    entry.expires_ms() != due.expires_ms() || &log_of(event.topic) != &log || !check(event) ||
	    !context_.is_genuine(event_label, message))
		return false;
	if (held_count_ >= retained_count || streams_.size() >= stream_limit_count)
		release_held();
	if (streams_.size() >= stream_limit_count)
		streams_.clear();
	deliver(streams_[{entry.origin(), fields.stream()}], fields.sequence(), std::move(event));
	return true;
}

void EventBus::deliver(Stream &stream, std::uint64_t sequence, Event &&event)
{
	held_count_ += stream.held.try_emplace(sequence, std::move(event)).second;
	while (!stream.held.empty() && stream.held.begin()->first <= stream.next) {
		const auto first = stream.held.extract(stream.held.begin());
		stream.next = std::max(stream.next, first.key() + 1);
		--held_count_;
		context_.listener.on_event(first.mapped());
	}
	release_due_ =
		held_count_ == 0 ? Instant::max() : std::min(release_due_, context_.host.now() + gap_timeout);
}

void EventBus::release_held()
{
	for (auto &[name, stream] : streams_)
		for (const auto &[sequence, event] : std::exchange(stream.held, {})) {
			stream.next = sequence + 1;
			context_.listener.on_event(event);
		}
	held_count_ = 0;
	release_due_ = Instant::max();
}

} // namespace neuwerk::fabric
