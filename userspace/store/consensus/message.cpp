// Messages and configurations: their bytes, and what is refused of a peer's.
#include "store/consensus/message.h"

#include "base/text.h"
#include "store/consensus/little_endian.h"

#include <algorithm>
#include <array>

namespace neuwerk::consensus {

namespace {

constexpr std::size_t word_bytes = 8;

void put_word(std::string &out, std::uint64_t value)
{
	put_little(out, value, word_bytes);
}

std::uint64_t word_at(std::string_view bytes, std::size_t word)
{
	return little_at(bytes, word * word_bytes, word_bytes);
}

bool is_in(const std::vector<NodeId> &nodes, NodeId node)
{
	return std::ranges::find(nodes, node) != nodes.end();
}

std::unexpected<Error> malformed(std::string_view what)
{
	return fail(ErrorKind::invalid_argument, text("configuration: ", what));
}

std::unexpected<Error> refuse(const Message &message, std::string_view why)
{
	return fail(ErrorKind::invalid_argument,
		    text("message ", name(message.kind), " of ", message.from, ": ", why));
}

bool is_known(MessageKind kind)
{
	return name(kind) != "unknown";
}

bool needs_term(MessageKind kind)
{
	return kind != MessageKind::propose && kind != MessageKind::read_index &&
	       kind != MessageKind::transfer_leader;
}

bool is_known(EntryKind kind)
{
	return kind == EntryKind::command || kind == EntryKind::configuration;
}

Result<> validate_entries(const Message &message)
{
	if (message.entries.size() > message_entries_limit_count)
		return refuse(message, text(message.entries.size(), " entries are too many"));
	const bool is_append = message.kind == MessageKind::append;
	if (!is_append && message.kind != MessageKind::propose && !message.entries.empty())
		return refuse(message, "it carries entries");
	Index index = message.index;
	Term term = message.log_term;
	for (const LogEntry &entry : message.entries) {
		if (!is_known(entry.kind))
			return refuse(message, "an entry is of an unknown kind");
		if (!is_append)
			continue;
		if (entry.index != ++index)
			return refuse(message, text("entry ", entry.index, " was found in place of ", index));
		if (entry.term < term || entry.term > message.term)
			return refuse(message, text("entry ", entry.index, " has the term ", entry.term));
		term = entry.term;
	}
	return {};
}

Result<> validate_snapshot(const Message &message)
{
	if ((message.kind == MessageKind::snapshot) != message.snapshot.has_value())
		return refuse(message,
			      message.snapshot ? "it carries a snapshot" : "the snapshot is missing");
	if (!message.snapshot)
		return {};
	const SnapshotInfo &snapshot = *message.snapshot;
	if (snapshot.index == 0 || snapshot.term == 0 || snapshot.term > message.term)
		return refuse(message,
			      text("a snapshot of index ", snapshot.index, ", term ", snapshot.term));
	if (snapshot.configuration.voters.empty())
		return refuse(message, "a snapshot without voters");
	return {};
}

} // namespace

bool Configuration::holds(NodeId node) const
{
	return is_in(voters, node) || is_in(learners, node) || is_in(outgoing, node) ||
	       is_in(learners_next, node);
}

bool Configuration::votes(NodeId node) const
{
	return is_in(voters, node) || is_in(outgoing, node);
}

std::string encode(const Configuration &configuration)
{
	std::string out;
	if (configuration.empty())
		return out;
	for (const auto *list : {&configuration.voters, &configuration.learners, &configuration.outgoing,
				 &configuration.learners_next}) {
		put_word(out, list->size());
		for (const NodeId node : *list)
			put_word(out, node);
	}
	put_word(out, configuration.auto_leave ? 1 : 0);
	return out;
}

Result<Configuration> decode_configuration(std::string_view bytes)
{
	Configuration configuration;
	if (bytes.empty())
		return configuration;
	if (bytes.size() % word_bytes != 0)
		return malformed("its length is no multiple of 8");
	const std::size_t words = bytes.size() / word_bytes;
	std::size_t at = 0;
	for (auto *list : {&configuration.voters, &configuration.learners, &configuration.outgoing,
			   &configuration.learners_next}) {
		if (at == words)
			return malformed("it ends too early");
		const std::uint64_t count = word_at(bytes, at++);
		if (count > members_limit_count || count > words - at)
			return malformed(text("a list of ", count, " members"));
		for (std::uint64_t i = 0; i < count; i++) {
			list->push_back(word_at(bytes, at++));
			if (list->back() == 0)
				return malformed("a member has the id 0");
			if (i > 0 && list->back() <= (*list)[i - 1])
				return malformed("its members are not in order");
		}
	}
	if (at + 1 != words || word_at(bytes, at) > 1)
		return malformed("its end is not one flag");
	configuration.auto_leave = word_at(bytes, at) == 1;
	return configuration;
}

Result<> validate(const Message &message, NodeId peer, NodeId self)
{
	if (!is_known(message.kind))
		return refuse(message, text("kind ", static_cast<unsigned>(message.kind)));
	if (message.from == 0 || message.from != peer)
		return refuse(message, text("it came from ", peer));
	if (message.to != self)
		return refuse(message, text("it is for ", message.to, ", this is ", self));
	if (needs_term(message.kind) && message.term == 0)
		return refuse(message, "its term is 0");
	if (message.context.size() > message_context_limit_bytes)
		return refuse(message, text("a context of ", message.context.size(), " bytes"));
	if (auto entries = validate_entries(message); !entries)
		return entries;
	if (auto snapshot = validate_snapshot(message); !snapshot)
		return snapshot;
	if (message.kind == MessageKind::propose && message.entries.empty())
		return refuse(message, "it proposes nothing");
	return {};
}

Result<> validate_indexes(const Message &message, Index last_index)
{
	// The core would abort: a heartbeat commits only what the leader knows to be here.
	if (message.kind == MessageKind::heartbeat && message.commit > last_index)
		return refuse(message,
			      text("it commits ", message.commit, ", the log ends with ", last_index));
	// A leader would count entries that nobody has.
	if (message.kind == MessageKind::append_response && !message.reject && message.index > last_index)
		return refuse(message,
			      text("it accepts ", message.index, ", the log ends with ", last_index));
	return {};
}

std::string_view name(MessageKind kind)
{
	switch (kind) {
	case MessageKind::propose:
		return "propose";
	case MessageKind::append:
		return "append";
	case MessageKind::append_response:
		return "append response";
	case MessageKind::request_vote:
		return "request vote";
	case MessageKind::request_vote_response:
		return "request vote response";
	case MessageKind::snapshot:
		return "snapshot";
	case MessageKind::heartbeat:
		return "heartbeat";
	case MessageKind::heartbeat_response:
		return "heartbeat response";
	case MessageKind::transfer_leader:
		return "transfer leader";
	case MessageKind::timeout_now:
		return "timeout now";
	case MessageKind::read_index:
		return "read index";
	case MessageKind::read_index_response:
		return "read index response";
	case MessageKind::request_pre_vote:
		return "request pre-vote";
	case MessageKind::request_pre_vote_response:
		return "request pre-vote response";
	}
	return "unknown";
}

std::size_t memory_bytes(const Message &message)
{
	std::size_t bytes = sizeof message;
	for (const LogEntry &entry : message.entries)
		bytes += sizeof entry + entry.data.size();
	return bytes;
}

} // namespace neuwerk::consensus
