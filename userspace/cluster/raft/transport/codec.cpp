// Uses the protobuf RaftMessage as the wire format of consensus::Message.
#include "cluster/raft/transport/codec.h"

#include "base/text.h"

#include "neuwerk/v1/raft.pb.h"

#include <limits>

namespace neuwerk::cluster {

namespace {

using consensus::EntryKind;
using consensus::LogEntry;
using consensus::Message;
using consensus::MessageKind;

template <typename Kind>
bool fits(std::uint32_t number)
{
	return number <= std::numeric_limits<std::underlying_type_t<Kind>>::max();
}

std::unexpected<Error> refuse(std::string_view why)
{
	return fail(ErrorKind::invalid_argument, text("raft message: ", why));
}

void put_snapshot(const consensus::SnapshotInfo &from, v1::RaftSnapshot &to)
{
	to.set_index(from.index);
	to.set_term(from.term);
	to.set_configuration(consensus::encode(from.configuration));
	to.set_token(from.token);
}

Result<consensus::SnapshotInfo> snapshot_of(v1::RaftSnapshot &from)
{
	auto configuration = NW_TRY(consensus::decode_configuration(from.configuration()));
	return consensus::SnapshotInfo{from.index(), from.term(), std::move(configuration),
				       std::move(*from.mutable_token())};
}

} // namespace

std::string encode_message(Message message)
{
	v1::RaftMessage wire;
	wire.set_kind(static_cast<std::uint32_t>(message.kind));
	wire.set_from(message.from);
	wire.set_to(message.to);
	wire.set_term(message.term);
	wire.set_log_term(message.log_term);
	wire.set_index(message.index);
	wire.set_commit(message.commit);
	wire.set_commit_term(message.commit_term);
	wire.set_reject(message.reject);
	wire.set_reject_hint(message.reject_hint);
	wire.set_request_snapshot(message.request_snapshot);
	wire.set_priority(message.priority);
	wire.set_context(std::move(message.context));
	for (LogEntry &entry : message.entries) {
		v1::RaftEntry &added = *wire.add_entries();
		added.set_term(entry.term);
		added.set_index(entry.index);
		added.set_kind(static_cast<std::uint32_t>(entry.kind));
		added.set_data(std::move(entry.data));
	}
	if (message.snapshot)
		put_snapshot(*message.snapshot, *wire.mutable_snapshot());
	return wire.SerializeAsString();
}

Result<Message> decode_message(std::string_view bytes)
{
	v1::RaftMessage wire;
	if (bytes.size() > std::numeric_limits<int>::max() ||
	    !wire.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
		return refuse(text(bytes.size(), " bytes that are none"));
	if (!fits<MessageKind>(wire.kind()))
		return refuse(text("kind ", wire.kind()));
	Message message;
	message.kind = static_cast<MessageKind>(wire.kind());
	message.from = wire.from();
	message.to = wire.to();
	message.term = wire.term();
	message.log_term = wire.log_term();
	message.index = wire.index();
	message.commit = wire.commit();
	message.commit_term = wire.commit_term();
	message.reject = wire.reject();
	message.reject_hint = wire.reject_hint();
	message.request_snapshot = wire.request_snapshot();
	message.priority = wire.priority();
	message.context = std::move(*wire.mutable_context());
	message.entries.reserve(static_cast<std::size_t>(wire.entries_size()));
	for (v1::RaftEntry &entry : *wire.mutable_entries()) {
		if (!fits<EntryKind>(entry.kind()))
			return refuse(text("entry ", entry.index(), ": kind ", entry.kind()));
		message.entries.push_back({entry.term(), entry.index(), static_cast<EntryKind>(entry.kind()),
					   std::move(*entry.mutable_data())});
	}
	if (wire.has_snapshot()) {
		message.snapshot = NW_TRY(snapshot_of(*wire.mutable_snapshot()));
	}
	return message;
}

} // namespace neuwerk::cluster
