// Decides whether this node joins or stays separate, and catches up before the API opens.
#include "controller/modes/leaderless/leaderless_node.h"

#include "base/log.h"
#include "base/text.h"
#include "controller/component/metrics_page.h"
#include "cluster/fabric/keys.h"
#include "controller/modes/leaderless/merged_policy.h"
#include "controller/modes/leaderless/replication_thread.h"
#include "controller/sets/named/named_sets.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr Duration first_peer_timeout = 3s, catch_up_timeout = 10s, catch_up_pause = 20ms;

constexpr const char *separate_warning =
	"this node is separate: it keeps its own policy, accounts and keys; `neuwerkctl cluster merge` joins "
	"them with those of the other members, whose policy then applies here";
constexpr const char *example_key_warning =
	"this node is separate: the example key from knot's manual carries no records; configure a random "
	"key on every node and restart";

// The link checks its key ring too, but only after the node has to decide whether it joins.
bool has_example_key(Context &context, const ClusterNode &cluster)
{
	const GossipConfig &config = context.config.gossip;
	const SecretSources sources{
		context.files, {config.secrets_directory}, secure_getenv, cluster.store(), cluster.sealing()};
	const auto is_example = [&](const std::string &written) {
		const auto name = secret_name_of(written);
		return (name ? find_secret(sources, *name) : written)
			.and_then(fabric::parse_shared_key)
			.transform(fabric::is_example_key)
			.value_or(false);
	};
	return std::ranges::any_of(
		std::ranges::find(config.fabrics, config.records_fabric, &FabricConfig::name)->keys,
		is_example);
}

} // namespace

LeaderlessNode::LeaderlessNode(Context &context, PolicyComponent &policy, NamedSets &sets,
			       ClusterNode &cluster, FabricNode &fabric)
    : context_(context), policy_(policy), sets_(sets), cluster_(cluster), fabric_(fabric)
{
	const auto receive = [this](Link &link, fabric::NodeId from, const DirectMessages::Message &message) {
		if (mode_ == Mode::joined && link.config().name == context_.config.gossip.records_fabric)
			replication_->receive(from, message.records());
		return DirectMessages::Response();
	};
	fabric.messages().add_handler(DirectMessages::Message::kRecords, receive,
				      context.config.gossip.records_fabric.empty() ? 0 : 1);
}

LeaderlessNode::~LeaderlessNode() = default;

Result<> LeaderlessNode::start(Phase phase)
{
	if (phase == Phase::records && mode_ == Mode::off && !context_.config.gossip.records_fabric.empty())
		return open();
	return phase == Phase::catch_up && mode_ == Mode::joined ? catch_up() : Result<>();
}

Result<> LeaderlessNode::open()
{
	const auto marker = cluster_.store().get(records::key::leaderless_joined);
	const auto has_own = leaderless::has_own_records(cluster_.store());
	if (!marker || !has_own)
		return std::unexpected(marker ? has_own.error() : marker.error());
	const bool needs_merge = !*marker && *has_own;
	Mode mode = needs_merge && !context_.config.gossip.merges_records ? Mode::separate : Mode::joined;
	if (has_example_key(context_, cluster_))
		mode = Mode::example_key;
	if (!replication_)
		replication_ = std::make_unique<ReplicationThread>(
			context_, policy_, cluster_, fabric_, role_,
			std::bind_front(&LeaderlessNode::prepare_merge, this));
	Result<> opened;
	if (mode == Mode::joined)
		run_blocking(context_.loop, [&] { opened = replication_->join(needs_merge); });
	else
		log::warning(
			text("records: ", mode == Mode::separate ? separate_warning : example_key_warning));
	if (opened && fabric_.is_separate() != (mode != Mode::joined))
		opened = fabric_.set_separate(mode != Mode::joined);
	return opened.transform([&] { mode_ = mode; });
}

// A token that was revoked while this node was down must be refused from the first request.
Result<> LeaderlessNode::catch_up()
{
	for (const Instant start = context_.clock.now();;) {
		const RecordsStatus now = replication_->status();
		// A clock that the fabric has not corrected yet could roll back an unconfirmed policy too
		// early.
		const bool needs_clock =
			policy_.controller().status().confirmation && fabric_.links().is_catching_up();
		if ((now.has_fetched_all() && !needs_clock) ||
		    context_.clock.now() - start >= (now.has_peer() ? catch_up_timeout : first_peer_timeout))
			break;
		if (!context_.startup.wait(catch_up_pause))
			return context_.startup.check_running();
	}
	return context_.startup.retry("records", [this] { return replication_->share_defaults(); });
}

Result<> LeaderlessNode::merge()
{
	const Config &config = context_.config;
	if (mode_ == Mode::example_key)
		return fail(ErrorKind::conflict, example_key_warning);
	if (mode_ == Mode::off &&
	    (config.gossip.session_fabric.empty() || config.cluster || config.subscription))
		return std::unexpected(status().error());
	if (mode_ == Mode::off)
		return fabric_.set_separate(false);
	NW_TRY(replication_->join(true));
	NW_TRY(fabric_.set_separate(false));
	mode_ = Mode::joined;
	if (replication_->await(first_peer_timeout, &RecordsStatus::has_peer).has_peer())
		replication_->await(first_peer_timeout, &RecordsStatus::has_fetched_all);
	return {};
}

Result<leaderless::PolicyText> LeaderlessNode::prepare_merge(const leaderless::Divergence &divergence)
{
	const auto compile = [this](const model::Policy &policy) {
		return context_.loop.call([&] { return policy_.controller().compile(policy); });
	};
	return merged_policy(divergence,
			     {compile, std::bind_front(&Policies::with_defaults, &policy_.policies()),
			      sets_.lists(sets::ListKind::feed)});
}

void LeaderlessNode::drain()
{
	if (mode_ != Mode::off)
		replication_->cancel_waits();
}

void LeaderlessNode::stop()
{
	if (replication_)
		replication_->stop();
}

Result<RecordsStatus> LeaderlessNode::status() const
{
	const Mode mode = mode_;
	if (mode == Mode::off)
		return fail(ErrorKind::conflict, "this node is in no leaderless cluster: that needs "
						 "[server.cluster], or a fabric with `records: true`");
	RecordsStatus status = replication_->status();
	if (mode != Mode::joined)
		status.separation = mode == Mode::separate ? separate_warning : example_key_warning;
	return status;
}

// The check never fails, because a node that is cut off still enforces its policy and takes writes.
void LeaderlessNode::add_checks(Checks &checks) const
{
	const auto now = status();
	if (!now)
		return;
	for (Check &other : checks)
		if (now->separation.empty() && other.ok &&
		    (other.name == "cluster" || other.name == "policy_replication"))
			other.detail = "leaderless";
	Check check{.name = "records", .ok = true, .detail = ""};
	for (const std::string &warning : now->warnings())
		check.detail += text(std::exchange(check.is_warning, true) ? "; " : "", warning);
	if (!check.is_warning)
		check.detail = text("leaderless: ", now->copy_count(now->sequence), " of ",
				    now->members.size(), " members have all writes");
	checks.push_back(std::move(check));
}

void LeaderlessNode::add_metrics(MetricsPage &page) const
{
	const auto now = status();
	if (!now)
		return;
	const auto gauge = [&](std::string_view name, std::size_t value, std::string_view help) {
		page.gauge(name, static_cast<double>(value), help);
	};
	gauge("leaderless_separate", now->separation.empty() ? 0 : 1, "1 if this node shares no records");
	gauge("leaderless_members", now->members.size(), "Members, including those that are down");
	gauge("leaderless_members_current", now->copy_count(now->sequence),
	      "Members that have all writes of this node");
	gauge("leaderless_records", now->record_count, "Shared records, including deleted ones");
	gauge("leaderless_policy_conflicts", now->conflicts.size(), "Unacknowledged policy conflicts");
	gauge("leaderless_held_writes", now->held_count(), "Writes with a timestamp in the future");
}

void LeaderlessNode::add_support_files(std::vector<SupportFile> &files)
{
	if (mode_ != Mode::off)
		files.push_back({"system/http/records.json",
				 [this] { return status().transform(&RecordsStatus::json); }});
}

} // namespace neuwerk::daemon
