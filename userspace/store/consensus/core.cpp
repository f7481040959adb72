// The Raft core over its C ABI: callbacks into the storage, and every call translated once.
#include "store/consensus/core.h"

#include "base/log.h"
#include "base/text.h"
#include "store/consensus/core_values.h"

#include <sys/random.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace neuwerk::consensus {

namespace {

constexpr std::uint32_t slog_warning = 3; // levels of slog: 1 critical to 6 trace

// Set by Core::seed: where the seeds of this thread's next cores come from.
thread_local std::optional<std::uint64_t> next_seed;

Result<std::uint64_t> draw_seed()
{
	if (next_seed)
		return (*next_seed)++; // the core's generator mixes well: neighbours will do
	std::uint64_t seed;
	if (getrandom(&seed, sizeof seed, 0) != sizeof seed)
		return fail(ErrorKind::internal, text("raft core: getrandom: ", std::strerror(errno)));
	return seed;
}

std::string last_words()
{
	return std::string(view_of(nw_raft_last_error()));
}

// Where the core's callbacks arrive, and what they lend to the core. Its address is their context: it never
// moves.
struct Callbacks {
	CoreStorage &storage;
	std::string stored_configuration;
	SnapshotInfo sent;
	std::string sent_configuration;
};

Callbacks &callbacks_of(void *context)
{
	return *static_cast<Callbacks *>(context);
}

int on_initial(void *context, std::uint64_t hard_state[3], nw_raft_bytes *configuration) noexcept
{
	Callbacks &callbacks = callbacks_of(context);
	const HardState hard = callbacks.storage.hard_state();
	hard_state[0] = hard.term;
	hard_state[1] = hard.vote;
	hard_state[2] = hard.commit;
	callbacks.stored_configuration = encode(callbacks.storage.configuration());
	*configuration = lend(callbacks.stored_configuration);
	return NW_RAFT_FOUND;
}

std::uint64_t on_first_index(void *context) noexcept
{
	return callbacks_of(context).storage.first_index();
}

std::uint64_t on_last_index(void *context) noexcept
{
	return callbacks_of(context).storage.last_index();
}

int on_term(void *context, std::uint64_t index, std::uint64_t *term) noexcept
{
	const CoreStorage &storage = callbacks_of(context).storage;
	const auto found = storage.term_of(index);
	if (!found)
		return index < storage.first_index() ? NW_RAFT_COMPACTED : NW_RAFT_UNAVAILABLE;
	*term = *found;
	return NW_RAFT_FOUND;
}

int on_entries(void *context, std::uint64_t low, std::uint64_t high, std::uint64_t bytes_max,
	       nw_raft_push push, void *sink) noexcept
{
	const auto take = [&](const LogEntry &entry) {
		const nw_raft_entry lent = lend(entry);
		push(sink, &lent);
	};
	const bool found = callbacks_of(context).storage.read(low, high, bytes_max, take);
	return found ? NW_RAFT_FOUND : NW_RAFT_COMPACTED;
}

int on_snapshot(void *context, std::uint64_t request_index, std::uint64_t to,
		nw_raft_snapshot *snapshot) noexcept
{
	Callbacks &callbacks = callbacks_of(context);
	auto found = callbacks.storage.snapshot(request_index, to);
	if (!found)
		return NW_RAFT_NOT_YET;
	callbacks.sent = std::move(*found);
	callbacks.sent_configuration = encode(callbacks.sent.configuration);
	*snapshot = {callbacks.sent.index, callbacks.sent.term, lend(callbacks.sent_configuration),
		     lend(callbacks.sent.token)};
	return NW_RAFT_FOUND;
}

void on_log(void *context, std::uint32_t level, nw_raft_bytes line) noexcept
{
	callbacks_of(context).storage.on_log(level <= slog_warning, view_of(line));
}

} // namespace

struct Core::State {
	explicit State(CoreStorage &storage) : callbacks{storage, {}, {}, {}} {}
	State(const State &) = delete;
	State &operator=(const State &) = delete;
	~State()
	{
		nw_raft_free(node);
	}

	// Does not return from an outcome that leaves the core in an unknown state.
	[[nodiscard]] Core::Outcome outcome_of(int outcome);

	Callbacks callbacks;
	nw_raft *node = nullptr;
	std::string why; // of the last outcome that was not `accepted`
};

Core::Outcome Core::State::outcome_of(int outcome)
{
	if (outcome == NW_RAFT_OK)
		return Outcome::accepted;
	why = last_words();
	switch (outcome) {
	case NW_RAFT_DROPPED:
		return Outcome::dropped;
	case NW_RAFT_UNKNOWN_PEER:
		return Outcome::unknown_peer;
	case NW_RAFT_MALFORMED:
	case NW_RAFT_REFUSED:
		return Outcome::refused;
	default:
		callbacks.storage.on_log(true, text("raft core: it may not go on: ", why));
		std::abort();
	}
}

Result<Core> Core::create(const CoreOptions &options, CoreStorage &storage)
{
	const auto seed = draw_seed();
	if (!seed)
		return std::unexpected(seed.error());
	const nw_raft_options translated = {
		.id = options.self,
		.seed = *seed,
		.applied = options.applied,
		.election_ticks = options.election_ticks,
		.heartbeat_ticks = options.heartbeat_ticks,
		.inflight_messages = options.inflight_messages_max,
		.message_bytes_max = options.message_bytes_max,
		.uncommitted_bytes_max = options.uncommitted_bytes_max,
		.committed_bytes_max = options.committed_bytes_max,
		.check_quorum = options.check_quorum,
		.pre_vote = options.pre_vote,
	};
	auto state = std::make_unique<State>(storage);
	const nw_raft_storage behind = {
		.context = &state->callbacks,
		.initial = on_initial,
		.first_index = on_first_index,
		.last_index = on_last_index,
		.term = on_term,
		.entries = on_entries,
		.snapshot = on_snapshot,
		.log = on_log,
	};
	state->node = nw_raft_create(&translated, &behind);
	if (!state->node)
		return fail(ErrorKind::invalid_argument,
			    text("raft core: node ", options.self, ": ", last_words()));
	return Core(std::move(state));
}

Core::Core(std::unique_ptr<State> state) : state_(std::move(state)) {}

Core::Core(Core &&other) noexcept = default;
Core &Core::operator=(Core &&other) noexcept = default;
Core::~Core() = default;

void Core::tick()
{
	nw_raft_tick(state_->node);
}

void Core::campaign()
{
	// Not accepted only where the core cannot go on, and then outcome_of does not return.
	(void)state_->outcome_of(nw_raft_campaign(state_->node));
}

Core::Outcome Core::step(const Message &message)
{
	const LentMessage lent(message);
	return state_->outcome_of(nw_raft_step(state_->node, lent.get()));
}

Core::Outcome Core::propose(std::span<const std::string_view> commands)
{
	std::vector<nw_raft_bytes> lent;
	lent.reserve(commands.size());
	for (const std::string_view command : commands)
		lent.push_back(lend(command));
	return state_->outcome_of(nw_raft_propose(state_->node, lent.data(), lent.size()));
}

void Core::hold_commits(bool hold)
{
	nw_raft_hold_commits(state_->node, hold ? 1 : 0);
}

Core::Outcome Core::propose_change(std::span<const MemberChange> steps)
{
	std::vector<nw_raft_change> lent;
	lent.reserve(steps.size());
	for (const MemberChange &step : steps)
		lent.push_back({static_cast<std::uint32_t>(step.kind), step.node});
	return state_->outcome_of(
		nw_raft_propose_configuration(state_->node, lent.data(), lent.size(), NW_RAFT_AUTOMATIC));
}

Result<Configuration> Core::apply_change(const LogEntry &entry)
{
	nw_raft_bytes configuration;
	switch (nw_raft_apply_configuration(state_->node, lend(entry.data), &configuration)) {
	case NW_RAFT_OK:
		return configuration_of(configuration);
	case NW_RAFT_MALFORMED:
		return fail(ErrorKind::corrupt,
			    text("configuration change in entry ", entry.index, ": ", last_words()));
	default:
		return fail(ErrorKind::conflict,
			    text("configuration change in entry ", entry.index, ": ", last_words()));
	}
}

Core::Outcome Core::read_index(std::string_view context)
{
	return state_->outcome_of(nw_raft_read_index(state_->node, lend(context)));
}

Core::Outcome Core::transfer_to(NodeId node)
{
	return state_->outcome_of(nw_raft_transfer_leader(state_->node, node));
}

void Core::report_snapshot(NodeId node, bool arrived)
{
	nw_raft_report_snapshot(state_->node, node, arrived);
}

void Core::report_unreachable(NodeId node)
{
	nw_raft_report_unreachable(state_->node, node);
}

std::optional<Ready> Core::ready()
{
	const nw_raft_ready *ready = nw_raft_take_ready(state_->node);
	if (!ready)
		return std::nullopt;
	return ready_of(*ready);
}

LightReady Core::advance()
{
	return light_ready_of(*nw_raft_advance_append(state_->node));
}

void Core::applied(Index index)
{
	nw_raft_applied(state_->node, index);
}

CoreStatus Core::status() const
{
	nw_raft_status status;
	nw_raft_get_status(state_->node, &status);
	return status_of(status);
}

Configuration Core::configuration() const
{
	nw_raft_bytes configuration;
	nw_raft_configuration(state_->node, &configuration);
	return configuration_of(configuration);
}

std::optional<Progress> Core::progress(NodeId node) const
{
	nw_raft_progress progress;
	if (!nw_raft_get_progress(state_->node, node, &progress))
		return std::nullopt;
	return progress_of(progress);
}

const std::string &Core::why() const
{
	return state_->why;
}

void Core::seed(std::uint64_t seed)
{
	next_seed = seed;
}

} // namespace neuwerk::consensus
