// Connects the parts of the fabric node, starts and stops them, and reports their state.
#include "controller/modes/fabric/fabric_node.h"

#include "base/delegated_files.h"
#include "base/log.h"
#include "base/printable.h"
#include "base/text.h"
#include "controller/modes/raft/cluster_node.h"
#include "controller/modes/raft/member_clocks.h"
#include "controller/component/context.h"
#include "controller/component/metrics_page.h"

#include <boost/asio/ip/host_name.hpp>

#include <unistd.h>

namespace neuwerk::daemon {

namespace {

constexpr const char *separation_file = "/trust", *separate_word = "separate\n", *merged_word = "merged\n";

} // namespace

FabricNode::FabricNode(Context &context, ClusterNode &cluster)
    : context_(context), cluster_(cluster), directory_(context.config.paths.state + "/fabric"),
      clock_([&context] { return context.config.cluster ? context.now_ms() : unix_ms(); }),
      event_log_(directory_, [this] { return clock_.time().now_ms; }), events_(links_, event_log_),
      caches_(context.config.gossip.caches, links_, event_log_), key_rotation_(links_, messages_),
      router_(context.config.gossip.routing_fabric, links_, messages_, context.config.passes_requests),
      sync_(links_, messages_, event_log_, events_, clock_)
{
}

Result<> FabricNode::start(Phase phase)
{
	if (phase == Phase::restore) {
		read_separation();
		event_log_.start();
	}
	if (phase == Phase::connect)
		connect();
	return {};
}

// This release writes the file before it first joins a fabric, so a node key without it is older.
void FabricNode::read_separation()
{
	const auto saved = context_.files.read(directory_ + separation_file);
	is_separation_saved_ = saved.has_value();
	is_separate_ = saved ? *saved != merged_word
			     : file_exists(directory_) &&
				       std::ranges::any_of(context_.config.gossip.fabrics, file_exists,
							   &FabricConfig::node_key_path);
}

Result<> FabricNode::set_separate(bool is_separate)
{
	const std::lock_guard lock(separation_mutex_);
	if (is_separation_saved_ && is_separate_ == is_separate)
		return {};
	auto saved = make_private_directory(directory_).and_then([&] {
		return write_whole(context_.files, directory_ + separation_file,
				   is_separate ? separate_word : merged_word);
	});
	is_separation_saved_ = saved.has_value();
	if (saved || is_separate)
		is_separate_ = is_separate;
	std::ranges::for_each(links_.all(), &Link::update_trust);
	return saved;
}

// Members that accept each other's tokens must agree on their lifetimes. In a Raft cluster, ClusterNode does
// this.
void FabricNode::correct_token_clock()
{
	if (std::ranges::none_of(links_.all(), [](const auto &link) { return link->trust().trusts_key(); }))
		return;
	const FabricClock::Time time = clock_.time();
	context_.clock_correction_ms = time.has_majority ? time.correction_ms : 0;
}

SecretSources FabricNode::secret_sources() const
{
	std::vector<std::string> directories{context_.config.gossip.secrets_directory};
	if (const char *credentials = secure_getenv("CREDENTIALS_DIRECTORY")) // systemd's LoadCredential=
		directories.insert(directories.begin(), credentials);
	return {context_.files, std::move(directories), secure_getenv, cluster_.store(), cluster_.sealing()};
}

Result<std::string> FabricNode::secret(const std::string &name) const
{
	return find_secret(secret_sources(), name);
}

void FabricNode::connect()
{
	if (const auto saved = has_any() ? set_separate(is_separate_) : Result<>(); !saved)
		log::warning(saved.error().what);
	const GossipConfig &config = context_.config.gossip;
	const std::string name = config.node_name.empty() ? boost::asio::ip::host_name() : config.node_name;
	const fabric::Settings settings{.name = name.substr(0, fabric::label_limit_bytes),
					.zone = config.zone,
					.release = context_.version};
	caches_.start(settings);
	if (has_any())
		messages_.start();
	links_.start(config.fabrics,
		     {.settings = settings,
		      .secrets = secret_sources(),
		      .directory = directory_,
		      .node_id = cluster_.node_id(),
		      .saved_events = std::bind_front(&EventLog::records, &event_log_),
		      .on_saved_event = std::bind_front(&EventLog::append_saved, &event_log_),
		      .saved_tombstones = std::bind_front(&EventLog::tombstones, &event_log_),
		      .on_deletion = std::bind_front(&EventLog::append_tombstone, &event_log_),
		      .on_event = std::bind_front(&FabricEvents::receive, &events_),
		      .on_direct = std::bind_front(&DirectMessages::receive, &messages_),
		      .on_behind = std::bind_front(&KeyRotation::send_primary, &key_rotation_),
		      .allows_key_trust = [this](const std::string &fabric) {
			      return !is_separate_ && may_trust_key(context_.config, fabric);
		      }});
	if (has_any())
		sync_.start(std::bind_front(&FabricNode::correct_token_clock, this));
}

void FabricNode::cancel_requests()
{
	links_.cancel_catching_up();
	messages_.cancel_requests();
}

void FabricNode::stop()
{
	cancel_requests();
	sync_.stop();
	messages_.stop();
	links_.stop();
	event_log_.stop();
}

bool FabricNode::has_any() const
{
	return !context_.config.gossip.fabrics.empty();
}

Result<> FabricNode::check_connected() const
{
	return links_.is_started() ? Result<>() : fail(ErrorKind::unavailable, "this node serves no fabric");
}

api::StateRouting FabricNode::routing()
{
	if (!has_any())
		return {};
	return {std::bind_front(&RequestRouter::locate, &router_),
		std::bind_front(&RequestRouter::route, &router_)};
}

void FabricNode::serve_routed(api::Server &server)
{
	router_.set_server(server);
}

Link::View FabricNode::view_of(const Link &link) const
{
	Link::View view = link.view();
	const auto warn = [&](std::string warning) {
		view.warnings.insert(view.warnings.begin() + (view.fault.empty() && !view.is_alone ? 0 : 1),
				     std::move(warning));
	};
	if (const std::int64_t correction_ms = clock_.time().correction_ms)
		warn(text("this node's clock is ", describe_offset(-correction_ms),
			  " the other members, so blocks and revocations use their time: is NTP running?"));
	// With records, their component gives this warning.
	if (is_separate_ && may_trust_key(context_.config, link.config().name) &&
	    context_.config.gossip.records_fabric.empty())
		warn("this node is separate, because an older release set it up: it does not trust the "
		     "shared key, so logins are not shared. Run `neuwerkctl cluster merge` on each member to "
		     "join them");
	for (const fabric::Member &member : view.members)
		if (const std::int64_t lead_ms = clock_.lead_ms_of(member.node).value_or(0);
		    is_up(member) && std::abs(lead_ms - clock_.time().correction_ms) > clock_offset_limit_ms)
			view.warnings.push_back(text("the clock of member ", printable(member.name), " is ",
						     describe_offset(lead_ms), " this node's"));
	return view;
}

FabricStatus FabricNode::status() const
{
	if (!links_.is_started())
		return {};
	FabricStatus status{signer_of(cluster_.sealing()).public_key, {}, event_log_.faults(), &clock_};
	for (const auto &link : links_.all()) {
		status.fabrics.push_back({*link, view_of(*link)});
		for (const std::string &warning : status.fabrics.back().view.warnings)
			status.warnings.push_back(
				printable(text("fabric ", link->config().name, ": ", warning)));
	}
	return status;
}

void FabricNode::add_checks(Checks &checks) const
{
	if (!context_.startup.is_serving)
		return;
	for (const auto &link : links_.all()) {
		const Link::View view = view_of(*link);
		const std::string name = "fabric:" + link->config().name;
		const bool is_ok = !link->config().is_required || (view.fault.empty() && !view.is_alone);
		if (links_.is_catching_up() && link->is_catching_up())
			checks.push_back({name, false,
					  "fetching recent revocations and blocks from the other members"});
		else if (view.warnings.empty())
			checks.push_back({name, is_ok, "joined"});
		else
			checks.push_back({.name = name,
					  .ok = is_ok,
					  .detail = view.warnings.front(),
					  .is_warning = is_ok});
	}
}

void FabricNode::add_metrics(MetricsPage &page) const
{
	if (!context_.startup.is_serving || !has_any())
		return;
	add_fabric_metrics(page, status());
	page.family("fabric_events_total", MetricType::counter, "Events emitted or received");
	for (const auto &[name, count] : events_.counts())
		page.add(static_cast<double>(count), {{"topic", name}});
}

void FabricNode::add_support_files(std::vector<SupportFile> &files)
{
	if (has_any())
		files.push_back({"system/http/fabrics.json", [this] { return status_json(status()); }});
}

} // namespace neuwerk::daemon
