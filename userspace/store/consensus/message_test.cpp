// What is believed of a peer's message, and how configurations become bytes.
#include "store/consensus/message.h"

#include <doctest/doctest.h>

#include <functional>

using namespace neuwerk;
using namespace neuwerk::consensus;

namespace {

constexpr NodeId self = 7, peer = 9;
constexpr Index last_index = 20;

Message good_append()
{
	Message message{
		.kind = MessageKind::append, .from = peer, .to = self, .term = 3, .log_term = 2, .index = 20};
	message.commit = 400; // the core takes what it has
	message.entries = {{2, 21, EntryKind::command, "a"}, {3, 22, EntryKind::configuration, "b"}};
	return message;
}

Message good(MessageKind kind)
{
	return {.kind = kind, .from = peer, .to = self, .term = 3};
}

std::string refusal(const Message &message)
{
	auto valid = validate(message, peer, self);
	if (valid)
		valid = validate_indexes(message, last_index);
	return valid ? "" : valid.error().what;
}

} // namespace

TEST_CASE("a message as the core writes it is accepted")
{
	CHECK(refusal(good_append()) == "");
	CHECK(refusal(good(MessageKind::heartbeat)) == "");
	Message propose = good(MessageKind::propose);
	propose.term = 0;
	propose.entries = {{0, 0, EntryKind::command, "x"}};
	CHECK(refusal(propose) == "");
	Message snapshot = good(MessageKind::snapshot);
	snapshot.snapshot =
		SnapshotInfo{.index = 9, .term = 2, .configuration = {.voters = {7, 9}}, .token = "t"};
	CHECK(refusal(snapshot) == "");
}

TEST_CASE("every field that could harm the core is refused by name")
{
	struct Row {
		MessageKind kind;
		std::function<void(Message &)> spoil;
		std::string why;
	};
	const Row rows[] = {
		{MessageKind::append, [](Message &m) { m.kind = MessageKind{0}; }, "kind 0"},
		{MessageKind::append, [](Message &m) { m.kind = MessageKind{200}; }, "kind 200"},
		{MessageKind::append, [](Message &m) { m.from = 8; }, "it came from 9"},
		{MessageKind::append, [](Message &m) { m.to = 8; }, "it is for 8"},
		{MessageKind::append, [](Message &m) { m.term = 0; }, "its term is 0"},
		{MessageKind::append, [](Message &m) { m.context.assign(65, 'c'); }, "a context of 65 bytes"},
		{MessageKind::append, [](Message &m) { m.entries[1].index = 23; },
		 "entry 23 was found in place of 22"},
		{MessageKind::append, [](Message &m) { m.entries[1].term = 4; }, "entry 22 has the term 4"},
		{MessageKind::append, [](Message &m) { m.entries[0].term = 1; }, "entry 21 has the term 1"},
		{MessageKind::append, [](Message &m) { m.entries[0].kind = EntryKind{1}; }, "unknown kind"},
		{MessageKind::append, [](Message &m) { m.entries.resize(4097); }, "4097 entries"},
		{MessageKind::append, [](Message &m) { m.snapshot.emplace(); }, "it carries a snapshot"},
		{MessageKind::heartbeat, [](Message &m) { m.commit = 21; }, "it commits 21"},
		{MessageKind::heartbeat, [](Message &m) { m.entries.resize(1); }, "it carries entries"},
		{MessageKind::append_response, [](Message &m) { m.index = 21; }, "it accepts 21"},
		{MessageKind::snapshot, [](Message &) {}, "the snapshot is missing"},
		{MessageKind::snapshot, [](Message &m) { m.snapshot = SnapshotInfo{}; },
		 "a snapshot of index 0"},
		{MessageKind::snapshot, [](Message &m) { m.snapshot = SnapshotInfo{.index = 1, .term = 1}; },
		 "without voters"},
		{MessageKind::propose, [](Message &) {}, "it proposes nothing"},
	};
	for (const Row &row : rows) {
		CAPTURE(row.why);
		Message message = row.kind == MessageKind::append ? good_append() : good(row.kind);
		row.spoil(message);
		CHECK(refusal(message).find(row.why) != std::string::npos);
	}
}

TEST_CASE("a configuration survives its bytes; bytes that are none are refused")
{
	const Configuration joint{.voters = {1, 2},
				  .learners = {5},
				  .outgoing = {1, 3},
				  .learners_next = {3},
				  .auto_leave = true};
	const std::string bytes = encode(joint);
	CHECK(decode_configuration(bytes).value() == joint);
	CHECK(decode_configuration("").value().empty());
	CHECK(encode({}).empty());
	CHECK(joint.votes(3));
	CHECK_FALSE(joint.votes(5));
	CHECK(joint.holds(5));
	for (std::size_t length = 1; length < bytes.size(); length++)
		CHECK_FALSE(decode_configuration(bytes.substr(0, length)));
	CHECK_FALSE(decode_configuration(bytes + bytes));
	std::string unordered = bytes;
	unordered[8] = 9;
	CHECK_FALSE(decode_configuration(unordered));
	std::string endless = bytes;
	endless[7] = '\x7f';
	CHECK_FALSE(decode_configuration(endless));
}
