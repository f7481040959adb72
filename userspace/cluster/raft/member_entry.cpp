// Enrolled, joining or founding; a crash at any point leaves files from which the next start goes on.
#include "cluster/raft/member_entry.h"

#include "base/log.h"
#include "base/node_endpoint.h"
#include "base/text.h"
#include "cluster/enrolment/enrolment.h"
#include "cluster/raft/new_epoch.h"
#include "cluster/pki/pki.h"
#include "base/crypto/crypto.h"
#include "base/crypto/pki.h"

#include <algorithm>
#include <filesystem>
#include <sstream>
#include <utility>

namespace neuwerk::cluster {

namespace {

constexpr mode_t private_mode = 0600;
constexpr std::int64_t ms_per_s = 1000;
// Who founds where every node has the same list is for a person to say: none can tell a first start from one
// on a new disk, while the cluster lives.
constexpr std::string_view no_other_seed =
	" is this node itself, and cluster.join_seed lists no other node. To create a cluster, run "
	"`neuwerkctl node take-over mine` on this node only, then start neuwerkd. To join a cluster, list "
	"one of its members";
constexpr std::string_view one_founds = "; if all listed nodes are new, create the cluster on one of them: "
					"run `neuwerkctl node take-over mine` there, then restart neuwerkd";

struct Paths {
	explicit Paths(const MemberOptions &options)
	    : tls(options.data_directory + "/tls"), incarnation(options.data_directory + "/incarnation"),
	      members(options.data_directory + "/members"), founding(options.data_directory + "/founding"),
	      joining(options.data_directory + "/joining"), advertised(options.data_directory + "/advertised")
	{
	}
	std::string tls, incarnation, members;
	std::string founding;   // there while a founding is not committed
	std::string joining;    // there while no Store has been opened under this incarnation
	std::string advertised; // where this node said that it is reached when it joined
};

Result<bool> is_there(Files &files, const std::string &path)
{
	const auto content = files.read(path);
	if (content)
		return true;
	if (content.error().kind == ErrorKind::not_found)
		return false;
	return std::unexpected(content.error());
}

// The key outlives every attempt: the cluster may know it already.
Result<std::string> load_or_create_key(Files &files, const Paths &paths)
{
	const std::string path = paths.tls + "/node.key";
	auto key = files.read(path);
	if (key || key.error().kind != ErrorKind::not_found)
		return key;
	if (auto made = make_private_directory(paths.tls); !made)
		return std::unexpected(made.error());
	const std::string fresh = crypto::generate_private_key(crypto::KeyType::p256);
	if (auto written = write_whole(files, path, fresh, private_mode); !written)
		return std::unexpected(written.error());
	return fresh;
}

// Until a member has told it: the port after the cluster listener's, where it is unless configured.
std::string join_address_of(const KnownMember &member)
{
	if (!member.join_endpoint.empty())
		return member.join_endpoint;
	auto endpoint = parse_node_endpoint(member.endpoint);
	if (!endpoint)
		return member.endpoint;
	endpoint->port++;
	return format_node_endpoint(*endpoint);
}

// The members file is a join reply's payload without secrets: one line per member.
std::string lines_of(const std::vector<KnownMember> &members)
{
	std::string lines;
	for (const KnownMember &member : members)
		lines += text(member.node_id, ' ', member.raft_id, ' ', member.endpoint, ' ',
			      join_address_of(member), '\n');
	return lines;
}

Result<std::vector<KnownMember>> load_members(Files &files, const std::string &path)
{
	std::vector<KnownMember> members;
	const auto content = files.read(path);
	if (!content && content.error().kind == ErrorKind::not_found)
		return members;
	if (!content)
		return std::unexpected(content.error());
	std::istringstream lines(*content);
	for (std::string line; std::getline(lines, line);) {
		std::istringstream words(line);
		KnownMember member;
		if (!(words >> member.node_id >> member.raft_id >> member.endpoint))
			return fail(ErrorKind::corrupt,
				    text("members: ", path,
					 ": a line is not <node id> <raft id> <endpoint> <join endpoint>"));
		words >> member.join_endpoint; // files of before have none
		members.push_back(std::move(member));
	}
	return members;
}

Result<BootstrapTokens> load_tokens(const MemberOptions &options, Files &files)
{
	auto tokens = load_bootstrap_tokens(files, options.token_path);
	if (tokens)
		for (const std::string &warning : tokens->warnings)
			log::warning(warning);
	return tokens;
}

unsigned random_permille()
{
	const std::string bytes = crypto::random_bytes(2);
	return (static_cast<unsigned char>(bytes[0]) << 8 | static_cast<unsigned char>(bytes[1])) % 1001U;
}

// A resolver that does not answer is as a seed that does not (F23).
Result<std::vector<std::string>> unfold_patiently(const std::vector<std::string> &configured,
						  const std::function<bool(std::chrono::milliseconds)> &wait)
{
	for (unsigned round = 1;; round++) {
		auto seeds = unfold_seeds(configured, look_up_service);
		if (seeds || seeds.error().kind == ErrorKind::invalid_argument)
			return seeds;
		log::warning(text("join: ", seeds.error().what));
		if (!wait(join_delay(round, random_permille())))
			return fail(ErrorKind::unavailable, "join: stopped before a seed was found");
	}
}

// Enrolled or not does not depend on the clock: a certificate that has ended, or a clock that was never set,
// makes nobody another node. Peers refuse such a certificate until it is renewed (F13).
Result<Enrolled> check_identity(const TlsFiles &tls, const std::string &node_id, std::uint64_t incarnation,
				std::int64_t now_s)
{
	auto enrolled = check_enrolled(tls, node_id, incarnation, now_s);
	if (enrolled)
		return enrolled;
	const auto facts = crypto::certificate_facts(tls.certificate_pem);
	if (!facts)
		return enrolled;
	const auto &validity = facts->leaf.validity;
	auto then = check_enrolled(tls, node_id, incarnation,
				   std::clamp(now_s, validity.from_s + 1, validity.until_s - 1));
	if (then)
		log::warning(text(enrolled.error().what,
				  ": other nodes refuse this one until it is renewed or the clock is right"));
	return then;
}

// Term, vote and entries of a member. An error other than its absence is for the Store to tell.
bool lacks_log(const MemberOptions &options)
{
	std::error_code unused;
	return std::filesystem::status(options.store.directory + "/raft.db", unused).type() ==
	       std::filesystem::file_type::not_found;
}

// Who may have voted never takes its raft id again without its log (§3.3). Who has not keeps it: an attempt
// that was cut off costs no second use of the token.
Result<> begin_life(const MemberOptions &options, Files &files, const Paths &paths)
{
	const auto is_joining = is_there(files, paths.joining);
	if (!is_joining)
		return std::unexpected(is_joining.error());
	if (*is_joining || !lacks_log(options))
		return {};
	if (const auto begun = begin_incarnation(files, paths.incarnation); !begun)
		return std::unexpected(begun.error());
	return write_whole(files, paths.joining, "", private_mode);
}

// The cluster that the Store on this disk is of; empty: of none, nullopt: there is no Store.
Result<std::optional<std::string>> cluster_of_store(const MemberOptions &options)
{
	std::error_code unused;
	if (!std::filesystem::exists(options.store.directory + "/state.db", unused))
		return std::nullopt;
	auto store = state::Store::open(options.store);
	if (!store && store.error().kind == ErrorKind::corrupt)
		return fail(ErrorKind::corrupt, text(store.error().what, "; ", way_out));
	if (!store)
		return std::unexpected(store.error());
	const auto record = (*store)->get(key::cluster_id);
	if (!record)
		return std::unexpected(record.error());
	return *record ? (*record)->value : std::string();
}

// A node that joins brings no records: what it has would be lost without a word.
Result<> check_brings_nothing(const MemberOptions &options)
{
	const auto cluster = cluster_of_store(options);
	if (!cluster)
		return std::unexpected(cluster.error());
	if (*cluster != "")
		return {};
	return fail(ErrorKind::conflict, text("join: ", options.store.directory,
					      " holds records of this node, which cannot be merged into the "
					      "cluster: move the directory away to join without them, or "
					      "start without a seed to create a cluster from them"));
}

// The Store of a cluster is never founded over: without its certificate the node has to be told what to do.
Result<> check_founds_nothing_over(const MemberOptions &options)
{
	const auto cluster = cluster_of_store(options);
	if (!cluster)
		return std::unexpected(cluster.error());
	if (cluster->value_or("").empty())
		return {};
	return fail(ErrorKind::conflict,
		    text("founding: the Store in ", options.store.directory, " belongs to cluster ",
			 **cluster, ", and this node's certificate is not: restore ", options.data_directory,
			 "/tls, or give a seed of that cluster"));
}

// The certificate last: while it is not there, the node is not enrolled.
Result<Entry> keep(const MemberOptions &options, Files &files, const Paths &paths, Entry entry,
		   Enrolment enrolment)
{
	const auto saved =
		write_whole(files, paths.members, lines_of(enrolment.members), private_mode)
			.and_then([&] {
				return write_whole(files, paths.advertised, options.advertise, private_mode);
			})
			.and_then([&] { return save_tls(files, paths.tls, enrolment.tls); });
	if (!saved)
		return std::unexpected(saved.error());
	entry.identity.cluster_id = std::move(enrolment.cluster_id);
	entry.identity.raft_id = enrolment.raft_id;
	entry.tls = std::move(enrolment.tls);
	entry.told = std::move(enrolment.members);
	return entry;
}

Result<Entry> join(const MemberOptions &options, Files &files, const Paths &paths, Entry entry,
		   std::string key_pem)
{
	if (auto checked = check_brings_nothing(options); !checked)
		return std::unexpected(checked.error());
	if (auto begun = begin_life(options, files, paths); !begun)
		return std::unexpected(begun.error());
	auto enrolment = ask_seeds(options, files, entry.identity.node_id, std::move(key_pem), options.wait);
	if (!enrolment)
		return std::unexpected(enrolment.error());
	return keep(options, files, paths, std::move(entry), std::move(*enrolment));
}

// Who has had records knows itself among the members; whoever was only told of them has heard no leader yet.
bool is_newcomer(const Entry &entry)
{
	return !entry.told.empty() && std::ranges::none_of(entry.told, [&entry](const KnownMember &member) {
		return member.node_id == entry.identity.node_id;
	});
}

// A newcomer that told an address where nobody reaches it waits for its records in vain: it tells the one
// that is configured now. One round, since it is enrolled and may do without its seeds (F24).
Result<Entry> tell_new_address(const MemberOptions &options, Files &files, const Paths &paths, Entry entry)
{
	const auto told = files.read(paths.advertised);
	if (!is_newcomer(entry) || !told || *told == options.advertise)
		return entry;
	MemberOptions asking = options;
	asking.seeds = seeds_of(options, entry.told, entry.identity.node_id);
	auto enrolment = ask_seeds(
		asking, files, entry.identity.node_id, entry.tls.key_pem,
		[](std::chrono::milliseconds pause) { return pause == std::chrono::milliseconds(0); });
	if (enrolment && enrolment->raft_id == entry.identity.raft_id)
		return keep(options, files, paths, std::move(entry), std::move(*enrolment));
	log::warning(text("join: the cluster knows this node as ", *told, ", not as ", options.advertise,
			  ": ", enrolment ? "the seeds are of another cluster" : enrolment.error().what));
	return entry;
}

// Until the marker goes, what was made here is worth nothing: only the Store keeps the CA's key.
Result<Entry> found(const MemberOptions &options, Files &files, const Paths &paths, Entry entry,
		    std::uint64_t incarnation, std::string key_pem)
{
	if (auto checked = check_founds_nothing_over(options); !checked)
		return std::unexpected(checked.error());
	const auto tokens = load_tokens(options, files);
	if (!tokens)
		return std::unexpected(tokens.error());
	auto founding = found_cluster({.node_id = entry.identity.node_id,
				       .incarnation = incarnation,
				       .instance_id = crypto::random_uuid(),
				       .endpoint = options.advertise,
				       .key_pem = std::move(key_pem),
				       .root_key = options.root_key,
				       .certificate_life_s = options.certificate_life_s},
				      *tokens, options.now_ms());
	if (!founding)
		return std::unexpected(founding.error());
	if (auto marked = write_whole(files, paths.founding, founding->cluster_id, private_mode); !marked)
		return std::unexpected(marked.error());
	if (auto saved = save_tls(files, paths.tls, founding->tls); !saved)
		return std::unexpected(saved.error());
	entry.identity.cluster_id = founding->cluster_id;
	entry.identity.raft_id = founding->raft_id;
	entry.tls = std::move(founding->tls);
	entry.founding = std::move(founding->operations);
	entry.founds = true;
	return entry;
}

// The last member has the only records: a seed that is still configured was removed, or is of another cluster
// by now. A newcomer remembers nobody yet, and nothing is lost with it.
bool others_have_records(const MemberOptions &options, const Entry &entry)
{
	const std::string &self = entry.identity.node_id;
	const bool was_last =
		!entry.told.empty() && std::ranges::all_of(entry.told, [&self](const KnownMember &member) {
			return member.node_id == self;
		});
	return !was_last && !seeds_of(options, entry.told, self).empty();
}

// A founding whose operations were committed although its marker is still there.
Result<bool> is_committed(const MemberOptions &options, std::string_view cluster_id)
{
	const auto cluster = cluster_of_store(options);
	if (!cluster)
		return std::unexpected(cluster.error());
	return *cluster == cluster_id;
}

} // namespace

std::string join_endpoint_of(const MemberOptions &options, std::uint16_t port)
{
	auto advertised = parse_node_endpoint(options.advertise);
	const bool is_elsewhere = !options.join_bind.address.is_unspecified() &&
				  options.join_bind.address != options.bind.address;
	if (is_elsewhere || !advertised)
		return format_endpoint({options.join_bind.address, port});
	advertised->port = port;
	return format_node_endpoint(*advertised);
}

std::vector<std::string> seeds_of(const MemberOptions &options, const std::vector<KnownMember> &members,
				  const std::string &self)
{
	std::vector<std::string> seeds = options.seeds;
	for (const KnownMember &member : members)
		if (member.node_id != self)
			if (std::string seed = join_address_of(member);
			    std::ranges::find(seeds, seed) == seeds.end())
				seeds.push_back(std::move(seed));
	return seeds;
}

Result<Entry> enter(const MemberOptions &options, Files &files)
{
	const Paths paths(options);
	if (auto made = make_private_directory(options.data_directory); !made)
		return std::unexpected(made.error());
	Entry entry;
	auto node_id = load_or_create_node_id(files, options.node_id_path);
	if (!node_id)
		return std::unexpected(node_id.error());
	entry.identity.node_id = std::move(*node_id);
	const auto incarnation = load_or_create_incarnation(files, paths.incarnation);
	if (!incarnation)
		return std::unexpected(incarnation.error());
	auto tls = load_tls(files, paths.tls);
	if (!tls)
		return std::unexpected(tls.error());
	const auto is_founding = is_there(files, paths.founding);
	if (!is_founding)
		return std::unexpected(is_founding.error());
	auto told = load_members(files, paths.members);
	if (!told)
		return std::unexpected(told.error());
	if (*tls) {
		const auto enrolled = check_identity(**tls, entry.identity.node_id, *incarnation,
						     options.now_ms() / ms_per_s);
		Result<bool> counts = enrolled.has_value();
		if (enrolled && *is_founding)
			counts = is_committed(options, enrolled->cluster_id);
		if (!counts)
			return std::unexpected(counts.error());
		if (*counts) {
			entry.identity.cluster_id = enrolled->cluster_id;
			entry.identity.raft_id = enrolled->raft_id;
			entry.tls = std::move(**tls);
			entry.told = std::move(*told);
			return tell_new_address(options, files, paths, std::move(entry));
		}
		if (!enrolled)
			log::warning(text("not enrolled: ", enrolled.error().what));
	}
	auto key_pem = load_or_create_key(files, paths);
	if (!key_pem)
		return std::unexpected(key_pem.error());
	MemberOptions asking = options;
	// Whoever knew others is on its way back to them: it founds nothing (F11).
	asking.seeds = seeds_of(options, *told, entry.identity.node_id);
	return asking.seeds.empty()
		       ? found(options, files, paths, std::move(entry), *incarnation, std::move(*key_pem))
		       : join(asking, files, paths, std::move(entry), std::move(*key_pem));
}

Result<Enrolment> ask_seeds(const MemberOptions &options, Files &files, const std::string &node_id,
			    std::string key_pem, const std::function<bool(std::chrono::milliseconds)> &wait)
{
	const auto incarnation = load_or_create_incarnation(files, Paths(options).incarnation);
	if (!incarnation)
		return std::unexpected(incarnation.error());
	const auto tokens = load_tokens(options, files);
	if (!tokens)
		return std::unexpected(tokens.error());
	auto token = tokens->current(options.now_ms());
	if (!token)
		return std::unexpected(token.error());
	const auto unfolded = unfold_patiently(options.seeds, wait);
	if (!unfolded)
		return std::unexpected(unfolded.error());
	const std::vector<std::string> seeds =
		without_own(*unfolded, options.join_bind.port, addresses_of_this_host(), look_up_host);
	if (seeds.empty() && !unfolded->empty())
		return fail(ErrorKind::invalid_argument, text("join: ", unfolded->front(), no_other_seed));
	const Joiner joiner{.node_id = node_id,
			    .incarnation = *incarnation,
			    .instance_id = crypto::random_uuid(),
			    .endpoint = options.advertise,
			    .role = Role::voter,
			    .key_pem = std::move(key_pem),
			    .token = std::move(*token)};
	SeedListeners listeners(call_join, look_at_listener);
	auto enrolment =
		enrol(joiner, seeds,
		      {.call = [&](const std::string &seed,
				   const JoinRequest &request) { return listeners.call(seed, request); },
		       .wait =
			       [&](std::chrono::milliseconds time) {
				       return !listeners.are_wrong(seeds) && wait(time);
			       },
		       .now_ms = options.now_ms,
		       .random_permille = random_permille,
		       .report =
			       [&](std::string_view line) {
				       const bool may_wait_for_each_other = seeds.size() < unfolded->size() &&
									    line.starts_with(no_seed_answers);
				       const std::string words =
					       text(line, may_wait_for_each_other ? one_founds : "");
				       options.on_waiting ? options.on_waiting(words) : log::warning(words);
			       }});
	if (!enrolment && listeners.are_wrong(seeds))
		return fail(ErrorKind::invalid_argument, SeedListeners::remedy(seeds));
	return enrolment;
}

Result<std::vector<KnownMember>> remembered_members(const MemberOptions &options, Files &files)
{
	return load_members(files, Paths(options).members);
}

Result<> remember_members(const MemberOptions &options, Files &files, const std::vector<KnownMember> &members)
{
	return write_whole(files, Paths(options).members, lines_of(members), private_mode);
}

Result<> check_has_log(const MemberOptions &options, Files &files)
{
	if (!lacks_log(options))
		return {};
	const Paths paths(options);
	for (const std::string &marker : {paths.joining, paths.founding}) {
		const auto is_first_start = is_there(files, marker);
		if (!is_first_start)
			return std::unexpected(is_first_start.error());
		if (*is_first_start)
			return {};
	}
	return fail(ErrorKind::corrupt, text("log: ", options.store.directory,
					     "/raft.db: the file is missing, but this node was a member"));
}

Result<Entry> enter_again(const MemberOptions &options, Files &files, const Entry &before,
			  const Error &damage)
{
	if (!others_have_records(options, before))
		return fail(damage.kind,
			    text(damage.what, "; no other member is known to this node; ", way_out));
	const Paths paths(options);
	const auto old = load_or_create_incarnation(files, paths.incarnation);
	if (!old)
		return std::unexpected(old.error());
	const std::string &store = options.store.directory;
	const std::string aside = text(store, ".corrupt-", *old);
	std::error_code unused;
	const bool is_store_there = std::filesystem::exists(store, unused);
	log::error(text(
		damage.what, is_store_there ? text("; set aside as ", aside) : "",
		"; this node rejoins under a new raft id and copies all records from the other members"));
	// The Store first: a start after a crash in between finds a member without its log, and comes here.
	Result<> done;
	if (is_store_there)
		done = files.rename(store, aside);
	if (done)
		done = files.sync_directory(directory_of(store));
	if (done)
		done = files.remove(paths.tls + "/node.crt");
	if (done)
		done = files.sync_directory(paths.tls);
	if (!done)
		return std::unexpected(done.error());
	return enter(options, files);
}

Result<> entered(const MemberOptions &options, Files &files)
{
	const Paths paths(options);
	for (const std::string &marker : {paths.joining, paths.founding})
		if (auto removed = files.remove(marker); !removed)
			return removed;
	return files.sync_directory(options.data_directory);
}

} // namespace neuwerk::cluster
