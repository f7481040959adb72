// The C ABI of the Raft core where the C++ value cannot reach: bytes that no value has, log lines, and a
// panic.
#include "store/consensus/core_cluster.h"
#include "store/consensus/core_values.h"
#include "store/consensus/little_endian.h"

#include <doctest/doctest.h>

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

using namespace neuwerk;
using namespace neuwerk::consensus;

namespace {

std::string words(std::initializer_list<std::uint64_t> numbers)
{
	std::string bytes;
	for (const std::uint64_t number : numbers)
		put_little(bytes, number, 8);
	return bytes;
}

// Node 1 of the voters 1, 2 and 3 with an empty log; tells `heard` what it logs.
class BareNode {
public:
	explicit BareNode(std::uint64_t commit = 0) : commit_(commit)
	{
		const nw_raft_options options = {
			.id = 1,
			.seed = 7,
			.election_ticks = 20,
			.heartbeat_ticks = 5,
			.inflight_messages = 8,
			.message_bytes_max = 1000,
			.uncommitted_bytes_max = 1000,
			.committed_bytes_max = 1000,
			.check_quorum = 1,
			.pre_vote = 1,
		};
		const nw_raft_storage storage = {
			.context = this,
			.initial = initial,
			.first_index = [](void *) { return std::uint64_t{1}; },
			.last_index = [](void *) { return std::uint64_t{0}; },
			.term = [](void *, std::uint64_t index, std::uint64_t *term) -> int {
				*term = 0;
				return index == 0 ? NW_RAFT_FOUND : NW_RAFT_UNAVAILABLE;
			},
			.entries = [](void *, std::uint64_t, std::uint64_t, std::uint64_t, nw_raft_push,
				      void *) -> int { return NW_RAFT_BROKEN; },
			.snapshot = [](void *, std::uint64_t, std::uint64_t, nw_raft_snapshot *) -> int {
				return NW_RAFT_NOT_YET;
			},
			.log =
				[](void *context, std::uint32_t level, nw_raft_bytes line) {
					auto &self = *static_cast<BareNode *>(context);
					self.levels.push_back(level);
					self.heard += std::string(view_of(line)) + '\n';
					if (self.tells >= 0)
						(void)!write(self.tells, line.data, line.bytes);
				},
		};
		node = nw_raft_create(&options, &storage);
	}
	~BareNode()
	{
		nw_raft_free(node);
	}
	BareNode(const BareNode &) = delete;
	BareNode &operator=(const BareNode &) = delete;

	nw_raft *node = nullptr;
	std::string heard;
	std::vector<std::uint32_t> levels;
	int tells = -1; // a file descriptor that gets every line, too

private:
	static int initial(void *context, std::uint64_t hard_state[3], nw_raft_bytes *configuration)
	{
		static const std::string members = words({3, 1, 2, 3, 0, 0, 0, 0});
		hard_state[0] = hard_state[1] = 0;
		hard_state[2] = static_cast<BareNode *>(context)->commit_;
		*configuration = lend(members);
		return NW_RAFT_FOUND;
	}

	std::uint64_t commit_;
};

struct End {
	int signal = 0; // 0: it did not die of one
	std::string said;
};

// What becomes of a process that does this to a node.
End end_of(void (*misuse)(BareNode &))
{
	int ends[2];
	REQUIRE(pipe(ends) == 0);
	const pid_t child = fork();
	REQUIRE(child >= 0);
	if (child == 0) {
		constexpr rlimit no_core = {0, 0};
		setrlimit(RLIMIT_CORE, &no_core);
		signal(SIGABRT, SIG_DFL); // not doctest's
		BareNode bare;
		bare.tells = ends[1];
		misuse(bare);
		_exit(0);
	}
	close(ends[1]);
	End end;
	char buffer[512];
	for (ssize_t count; (count = read(ends[0], buffer, sizeof buffer)) > 0;)
		end.said.append(buffer, static_cast<std::size_t>(count));
	close(ends[0]);
	int status = 0;
	REQUIRE(waitpid(child, &status, 0) == child);
	end.signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
	return end;
}

} // namespace

TEST_CASE("configuration bytes that contradict themselves are refused")
{
	const struct {
		const char *what;
		std::string bytes;
		int outcome;
	} rows[] = {
		{"as it should be", words({3, 1, 2, 3, 1, 4, 0, 0, 0}), NW_RAFT_OK},
		{"joint, and one steps back", words({2, 1, 3, 0, 2, 1, 2, 1, 2, 1}), NW_RAFT_OK},
		{"nothing", "", NW_RAFT_MALFORMED},
		{"half a number", words({3, 1, 2, 3, 0, 0, 0, 0}).substr(0, 60), NW_RAFT_MALFORMED},
		{"no auto_leave", words({3, 1, 2, 3, 0, 0, 0}), NW_RAFT_MALFORMED},
		{"more than there is", words({3, 1, 2, 3, 0, 0, 0, 0, 0}), NW_RAFT_MALFORMED},
		{"a count beyond the end", words({9, 1, 2, 3, 0, 0, 0, 0}), NW_RAFT_MALFORMED},
		{"a count that overflows", words({~std::uint64_t{0}, 1, 0, 0, 0, 0}), NW_RAFT_MALFORMED},
		{"nobody votes", words({0, 1, 4, 0, 0, 0}), NW_RAFT_MALFORMED},
		{"the id 0", words({2, 0, 1, 0, 0, 0, 0}), NW_RAFT_MALFORMED},
		{"twice the same", words({2, 1, 1, 0, 0, 0, 0}), NW_RAFT_MALFORMED},
		{"not ascending", words({2, 2, 1, 0, 0, 0, 0}), NW_RAFT_MALFORMED},
		{"a voter that learns", words({2, 1, 2, 1, 2, 0, 0, 0}), NW_RAFT_MALFORMED},
		{"an outgoing voter that learns", words({1, 1, 1, 2, 2, 1, 2, 0, 1}), NW_RAFT_MALFORMED},
		{"a next learner that is no outgoing voter", words({1, 1, 0, 1, 1, 1, 2, 0}),
		 NW_RAFT_MALFORMED},
		{"auto_leave without a joint configuration", words({1, 1, 0, 0, 0, 1}), NW_RAFT_MALFORMED},
		{"auto_leave neither 0 nor 1", words({1, 1, 0, 1, 1, 0, 2}), NW_RAFT_MALFORMED},
	};
	for (const auto &row : rows) {
		CAPTURE(row.what);
		BareNode bare;
		REQUIRE(bare.node);
		nw_raft_message message = {};
		message.kind = static_cast<std::uint32_t>(MessageKind::snapshot);
		message.to = 1;
		message.from = 2;
		message.term = 1;
		message.snapshot = {5, 1, lend(row.bytes), lend("image")};
		CHECK(nw_raft_step(bare.node, &message) == row.outcome);
		nw_raft_tick(bare.node); // it lives
	}
}

TEST_CASE("the log has lines of level info and above, with their values")
{
	BareNode bare;
	CHECK(bare.heard.find("RawNode created with id 1. ") != std::string::npos);
	CHECK(bare.heard.find(" raft_id=1\n") != std::string::npos);
	for (int i = 0; i < 100; i++) { // nobody answers
		nw_raft_tick(bare.node);
		while (nw_raft_take_ready(bare.node))
			(void)nw_raft_advance_append(bare.node);
	}
	CHECK(bare.heard.find("starting a new election") != std::string::npos);
	constexpr std::uint32_t slog_info = 4;
	for (const std::uint32_t level : bare.levels)
		CHECK(level <= slog_info);
}

TEST_CASE("a core that finds itself misused tells the log why and ends the process")
{
	const End half_a_turn = end_of([](BareNode &bare) { (void)nw_raft_advance_append(bare.node); });
	CHECK(half_a_turn.signal == SIGABRT);
	CHECK(half_a_turn.said.find("advance_append without take_ready") != std::string::npos);

	const End input_in_a_turn = end_of([](BareNode &bare) {
		nw_raft_campaign(bare.node);
		(void)nw_raft_take_ready(bare.node);
		nw_raft_tick(bare.node);
	});
	CHECK(input_in_a_turn.signal == SIGABRT);
	CHECK(input_in_a_turn.said.find("between take_ready and advance_append") != std::string::npos);

	const End impossible = end_of([](BareNode &bare) { nw_raft_applied(bare.node, 9); });
	CHECK(impossible.signal == SIGABRT);
	CHECK(impossible.said.find("out of range") != std::string::npos);

	const End fine = end_of([](BareNode &bare) { nw_raft_tick(bare.node); });
	CHECK(fine.signal == 0);
}
