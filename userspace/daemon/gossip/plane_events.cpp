// Events: which may be emitted, where they go, and what one does when it arrives.
#include "daemon/gossip/plane.h"

#include "base/printable.h"
#include "base/json_fields.h"
#include "base/log.h"
#include "base/spelling.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "records/records.h"

#include <boost/asio/post.hpp>

namespace neuwerk::daemon {

namespace {

namespace json = boost::json;
using namespace std::chrono_literals;

// Of this node, for guarded topics and for the others.
constexpr Duration event_interval = 5ms, event_burst = 5000 * event_interval;
constexpr std::size_t subject_limit_bytes = 256, actor_limit_bytes = 128;
constexpr std::array known_topics{topic::block, topic::unblock, topic::token, topic::user};

tl::unexpected<Error> refuse(std::string what)
{
	return fail(ErrorKind::invalid_argument, std::move(what));
}

json::value time_or_null(std::int64_t unix_ms)
{
	return unix_ms == never_ms ? json::value() : json::value(format_time(unix_ms));
}

Result<Restriction> draft_of(const api::Emission &emission, std::int64_t now_ms)
{
	Restriction draft{emission.topic,
			  std::string(trimmed(emission.subject)),
			  0,
			  now_ms,
			  emission.ttl_s ? now_ms + *emission.ttl_s * 1000 : never_ms,
			  printable(emission.actor.substr(0, actor_limit_bytes)),
			  emission.payload};
	const bool is_custom =
		draft.topic.starts_with("custom.") && draft.topic.size() <= fabric::label_limit_bytes &&
		draft.topic.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-") == std::string::npos;
	if (!is_custom && std::ranges::count(known_topics, draft.topic) == 0)
		return refuse("topic: it is block.ip, unblock.ip, token.revoked, user.disabled, or custom. "
			      "and a name in lower case");
	if (draft.subject.empty() || draft.subject.size() > subject_limit_bytes ||
	    printable(draft.subject) != draft.subject)
		return refuse(text("subject: it has 1 to ", subject_limit_bytes, " bytes on one line"));
	if (const std::size_t bytes = draft.subject.size() + to_payload(draft).size();
	    bytes > fabric::event_limit_bytes)
		return refuse(text("payload: the event has ", bytes, " bytes with it, the limit is ",
				   fabric::event_limit_bytes));
	if (draft.topic != topic::token)
		return draft;
	draft.subject = crypto::canonical_uuid(draft.subject).value_or("");
	if (draft.subject.empty())
		return refuse(
			"subject: must be a token or the UUID of a token; to read a file, use `- <FILE`");
	return draft;
}

} // namespace

Result<std::vector<std::string>> Plane::check_block(const api::Emission &emission, Restriction &block) const
{
	const auto network = parse_ipv4_network(block.subject);
	if (!network)
		return refuse("subject: " + network.error().what);
	block.subject = format_network(*network);
	const auto blocks = keeper_.ask(
		[&](const Restrictions &all) { return all.all_in_force(topic::block, block.since_ms); });
	const bool is_blocked = std::ranges::count(blocks, block.subject, &Restriction::subject) != 0;
	std::vector<std::string> warnings;
	if (block.topic == topic::unblock) {
		for (const Restriction &other : blocks)
			if (other.subject != block.subject &&
			    covers(parse_ipv4_network(other.subject).value(), *network))
				warnings.push_back(text("it lies in the block of ", other.subject));
		if (!is_blocked)
			return fail(ErrorKind::not_found,
				    text(block.subject, " has no block",
					 warnings.empty() ? "" : " of its own: " + warnings.front()));
		return warnings;
	}
	if (block.until_ms - block.since_ms > retention_ms)
		return refuse("ttl: a block needs a ttl of at most 24h: use the policy for longer blocks");
	if (network->length < widest_block_bits)
		return refuse(text("subject: ", block.subject, " is wider than /", widest_block_bits,
				   ": that belongs in the policy"));
	if (!is_blocked && blocks.size() >= block_limit_count)
		return fail(
			ErrorKind::conflict,
			text(blocks.size(), " blocks are active: remove some, or put them into the policy"));
	if (const auto caller = parse_address(emission.peer); caller && network->contains(*caller))
		return fail(ErrorKind::conflict,
			    text(block.subject, " is not blocked: this request comes from ", emission.peer));
	for (const Exemption &exemption : exemptions()) {
		if (covers(exemption.network, *network))
			return fail(ErrorKind::conflict,
				    text(block.subject, " is never blocked: ",
					 format_network(exemption.network), " is ", exemption.why));
		if (const std::string line =
			    text(format_network(exemption.network), " stays open: it is ", exemption.why);
		    covers(*network, exemption.network) && std::ranges::count(warnings, line) == 0)
			warnings.push_back(line);
	}
	return warnings;
}

Result<> Plane::check_rate(std::string_view topic)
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

Result<std::vector<std::string>> Plane::spread(const Restriction &what, const std::string &only_fabric,
					       std::vector<std::string> &warnings)
{
	if (const auto allowed = check_rate(what.topic); !allowed)
		return tl::unexpected(allowed.error());
	fabric::Event event{what.topic, what.subject, to_payload(what)};
	std::vector<std::string> reached;
	for (const Link &link : links_) {
		if (!only_fabric.empty() && link.config().name != only_fabric)
			continue;
		const auto emitted = link.call([&](fabric::Fabric &own) { return own.emit(event); });
		if (!emitted && what.topic.starts_with("custom."))
			return tl::unexpected(emitted.error());
		if (emitted)
			reached.push_back(link.config().name);
		else
			warnings.push_back("no other member hears of it: " + emitted.error().what);
	}
	if (!reached.empty())
		return reached;
	event.emitted_ms = what.since_ms;
	event.stamp = keeper_.ask([&](const Restrictions &all) {
		const Restriction *before = all.find(topic::block, what.subject);
		return std::max(static_cast<std::uint64_t>(what.since_ms) << 16,
				before ? before->stamp + 1 : 0);
	});
	hear("", event);
	return reached;
}

Result<std::string> Plane::emit(const api::Emission &emission)
{
	auto draft = draft_of(emission, parts_.now_ms());
	if (const auto link = emission.fabric.empty() ? nullptr : link_named(emission.fabric);
	    !draft || !link)
		return tl::unexpected(draft ? link.error() : draft.error());
	if (keeper_.ask([&](const Restrictions &all) {
		    return all.is_full(draft->topic) && !all.find(draft->topic, draft->subject);
	    }))
		return fail(ErrorKind::conflict, text(Restrictions::limit_count, " events ", draft->topic,
						      " are remembered: no other is taken until some end"));
	const bool is_of_address = draft->topic == topic::block || draft->topic == topic::unblock;
	auto warnings = is_of_address ? check_block(emission, *draft) : std::vector<std::string>();
	const auto reached =
		warnings.and_then([&](auto &lines) { return spread(*draft, emission.fabric, lines); });
	if (!reached)
		return tl::unexpected(reached.error());
	std::ranges::move(keeper_.settle(), std::back_inserter(*warnings));
	for (const std::string &name :
	     fabric::is_guarded(draft->topic) ? *reached : std::vector<std::string>()) {
		const Link &link = *link_named(name).value();
		const auto deaf_count =
			std::ranges::count_if(link.members(), [&](const fabric::Member &member) {
				return is_up(member) && !member.about.empty() &&
				       !link.trust().is_accepted_by(member);
			});
		if (deaf_count != 0)
			warnings->push_back(text(
				"fabric ", name, ": ", deaf_count, " of its members ignore it: add ",
				crypto::to_base64(link.trust().own().public_key), " to their event_acl"));
	}
	if (is_of_address && reached->empty() && (records_.value().cluster || parts_.config.subscription))
		warnings->emplace_back("it applies only to this node: sharing blocks requires a fabric");
	const bool is_revocation = draft->topic == topic::token || draft->topic == topic::user;
	if (is_revocation && reached->empty() && parts_.config.subscription)
		warnings->emplace_back(
			"it applies only to this node: a data plane needs a fabric to share revocations");
	const bool needs_commit = is_revocation && reached->empty() && records_.value().cluster;
	const bool is_committed = needs_commit && keeper_.await_stored(*draft);
	if (needs_commit && !is_committed)
		warnings->emplace_back("the cluster has not committed the revocation, so it applies only to "
				       "this node for now: check `neuwerkctl cluster info`");
	const char *scope_without_fabric = is_committed ? "cluster" : "node";
	return json::serialize(json::object{{"topic", draft->topic},
					    {"subject", draft->subject},
					    {"until", time_or_null(draft->until_ms)},
					    {"scope", reached->empty() ? scope_without_fabric : "fabric"},
					    {"fabrics", json::value_from(*reached)},
					    {"warnings", json::value_from(*warnings)}});
}

void Plane::hear(const std::string &fabric, const fabric::Event &event)
{
	const Restriction heard = read_event(event);
	if (keeper_.hear(fabric, event) && fabric::is_guarded(event.topic))
		log::info(text("event ", event.topic, ' ', heard.subject, " by ", heard.by,
			       heard.until_ms == never_ms
				       ? ""
				       : ", until " +
						 format_time(std::clamp<std::int64_t>(
							 heard.until_ms, 0, crypto::for_ever.until_s * 1000)),
			       fabric.empty() ? ""
					      : text(", in fabric ", fabric, ", signed by ",
						     crypto::to_base64(event.signer))));
	feed_.publish([&] {
		return json::serialize(json::object{{"time", format_time(event.emitted_ms)},
						    {"fabric", fabric},
						    {"topic", event.topic},
						    {"subject", heard.subject},
						    {"payload", heard.reason},
						    {"by", heard.by},
						    {"signer", crypto::to_base64(event.signer)}});
	});
	const bool is_known =
		event.topic == topic::session || std::ranges::count(known_topics, event.topic) != 0;
	const std::lock_guard lock(mutex_);
	event_counts_[is_known ? event.topic : "custom"]++;
}

// On the Store's thread. For members that the fabric reaches and the leader does not.
void Plane::announce(const std::vector<state::Change> &tokens)
{
	std::vector<std::string> revoked;
	for (const state::Change &change : tokens)
		if (const auto fields = json_fields::object_of(change.value.value_or(""));
		    fields && json_fields::member(*fields, "revoked_at"))
			revoked.push_back(change.key.substr(records::key::tokens.size()));
	if (revoked.empty())
		return;
	boost::asio::post(quick_workers_.value().pool, [this, revoked = std::move(revoked)] {
		const std::int64_t now_ms = parts_.now_ms();
		std::vector<std::string> unheard;
		if (records_.value().store.status().role == consensus::Role::leader)
			for (const std::string &token_id : revoked)
				(void)spread({std::string(topic::token), token_id, 0, now_ms,
					      now_ms + retention_ms, "neuwerkd", "", true},
					     "", unheard);
	});
}

std::shared_ptr<api::StreamSource> Plane::watch_events()
{
	return feed_.watch();
}

std::string Plane::blocks() const
{
	const std::vector<Exemption> all_exempt = exemptions();
	json::array list;
	for (const Restriction &block : keeper_.ask([&](const Restrictions &all) {
		     return all.all_in_force(topic::block, parts_.now_ms());
	     })) {
		const Network network = parse_ipv4_network(block.subject).value();
		std::set<std::string> exempt;
		for (const Exemption &exemption : all_exempt)
			if (covers(network, exemption.network) || covers(exemption.network, network))
				exempt.insert(format_network(exemption.network));
		list.push_back({{"network", block.subject},
				{"since", format_time(block.since_ms)},
				{"until", format_time(block.until_ms)},
				{"by", block.by},
				{"reason", block.reason},
				{"exempt", json::value_from(exempt)}});
	}
	return json::serialize(list);
}

} // namespace neuwerk::daemon
