// Copies between the values of the house and the structs of the Raft core.
#include "store/consensus/core_values.h"

#include "base/log.h"
#include "base/text.h"

#include <cstdlib>
#include <span>

namespace neuwerk::consensus {

namespace {

std::vector<LogEntry> entries_of(const nw_raft_entry *first, std::size_t count)
{
	std::vector<LogEntry> entries;
	entries.reserve(count);
	for (const nw_raft_entry &entry : std::span(first, count))
		entries.push_back(entry_of(entry));
	return entries;
}

std::vector<Message> messages_of(const nw_raft_ready &ready)
{
	std::vector<Message> messages;
	messages.reserve(ready.message_count);
	for (const nw_raft_message &message : std::span(ready.messages, ready.message_count))
		messages.push_back(message_of(message));
	return messages;
}

} // namespace

nw_raft_bytes lend(std::string_view bytes)
{
	return {reinterpret_cast<const std::uint8_t *>(bytes.data()), bytes.size()};
}

std::string_view view_of(nw_raft_bytes bytes)
{
	return {reinterpret_cast<const char *>(bytes.data), bytes.bytes};
}

nw_raft_entry lend(const LogEntry &entry)
{
	return {entry.term, entry.index, static_cast<std::uint32_t>(entry.kind), lend(entry.data)};
}

LogEntry entry_of(const nw_raft_entry &entry)
{
	return {entry.term, entry.index, static_cast<EntryKind>(entry.kind),
		std::string(view_of(entry.data))};
}

Configuration configuration_of(nw_raft_bytes bytes)
{
	auto configuration = decode_configuration(view_of(bytes));
	if (!configuration) {
		log::error(text("raft core: ", configuration.error().what));
		std::abort();
	}
	return std::move(*configuration);
}

SnapshotInfo snapshot_of(const nw_raft_snapshot &snapshot)
{
	return {snapshot.index, snapshot.term, configuration_of(snapshot.configuration),
		std::string(view_of(snapshot.token))};
}

Message message_of(const nw_raft_message &from)
{
	Message message;
	message.kind = static_cast<MessageKind>(from.kind);
	message.from = from.from;
	message.to = from.to;
	message.term = from.term;
	message.log_term = from.log_term;
	message.index = from.index;
	message.commit = from.commit;
	message.commit_term = from.commit_term;
	message.reject = from.reject != 0;
	message.reject_hint = from.reject_hint;
	message.request_snapshot = from.request_snapshot;
	message.priority = from.priority;
	message.context = view_of(from.context);
	message.entries = entries_of(from.entries, from.entry_count);
	if (from.snapshot.index != 0)
		message.snapshot = snapshot_of(from.snapshot);
	return message;
}

Ready ready_of(const nw_raft_ready &from)
{
	Ready ready;
	ready.role_changed = from.has_role != 0;
	if (from.has_hard_state)
		ready.hard_state = HardState{from.term, from.vote, from.commit};
	ready.entries = entries_of(from.entries, from.entry_count);
	if (from.snapshot.index != 0)
		ready.snapshot = snapshot_of(from.snapshot);
	ready.messages = messages_of(from);
	ready.messages_wait = from.messages_after_sync != 0;
	ready.committed = entries_of(from.committed, from.committed_count);
	for (const nw_raft_read_state &read : std::span(from.reads, from.read_count))
		ready.reads.push_back({std::string(view_of(read.context)), read.index});
	return ready;
}

LightReady light_ready_of(const nw_raft_ready &from)
{
	LightReady ready;
	if (from.has_commit)
		ready.commit = from.commit;
	ready.messages = messages_of(from);
	ready.committed = entries_of(from.committed, from.committed_count);
	return ready;
}

CoreStatus status_of(const nw_raft_status &from)
{
	return {
		.role = static_cast<Role>(from.role),
		.is_joint = from.in_joint != 0,
		.is_promotable = from.promotable != 0,
		.hard = {from.term, from.vote, from.commit},
		.applied = from.applied,
		.last_index = from.last,
		.persisted = from.persisted,
		.leader = from.leader,
		.transferee = from.transferee,
		.uncommitted_bytes = from.uncommitted_bytes,
		.change_pending = from.pending_configuration_index > from.applied,
		.election_timeout_ticks = from.election_timeout_ticks,
	};
}

Progress progress_of(const nw_raft_progress &from)
{
	return {
		.matched = from.match,
		.next = from.next,
		.state = static_cast<Progress::State>(from.state),
		.pending_snapshot = from.pending_snapshot,
		.is_recently_active = from.recent_active != 0,
	};
}

LentMessage::LentMessage(const Message &message)
{
	message_ = {
		.kind = static_cast<std::uint32_t>(message.kind),
		.reject = message.reject ? 1u : 0u,
		.to = message.to,
		.from = message.from,
		.term = message.term,
		.log_term = message.log_term,
		.index = message.index,
		.commit = message.commit,
		.commit_term = message.commit_term,
		.request_snapshot = message.request_snapshot,
		.reject_hint = message.reject_hint,
		.priority = message.priority,
		.context = lend(message.context),
	};
	entries_.reserve(message.entries.size());
	for (const LogEntry &entry : message.entries)
		entries_.push_back(lend(entry));
	message_.entries = entries_.data();
	message_.entry_count = entries_.size();
	if (!message.snapshot)
		return;
	configuration_ = encode(message.snapshot->configuration);
	message_.snapshot = {message.snapshot->index, message.snapshot->term, lend(configuration_),
			     lend(message.snapshot->token)};
}

} // namespace neuwerk::consensus
