// The cluster CA as operators see and rotate it, and the leader's next step of a rotation (ca_rotation.h).
#include "cluster/raft/administration.h"

#include "base/log.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "cluster/pki/ca_rotation.h"

#include <boost/json.hpp>

namespace neuwerk::cluster {

namespace {

namespace json = boost::json;

constexpr std::size_t shown_plan_bytes = 300; // in the log

json::array array_of(const std::vector<std::string> &texts)
{
	return json::array(texts.begin(), texts.end());
}

json::value json_of(const CaStanding &standing)
{
	if (standing.phase == CaStanding::Phase::none)
		return nullptr;
	return json::object{{"phase", standing.phase == CaStanding::Phase::trust ? "trust" : "renew"},
			    {"actor", standing.about.actor},
			    {"started_at", format_time_s(standing.about.started_ms / 1000)},
			    {"missing", array_of(standing.missing)},
			    {"without", array_of(standing.about.without)}};
}

} // namespace

Result<CaStanding> Administration::ca(CaRecords &records) const
{
	auto found = ca_records_of(parts_.store);
	if (!found)
		return std::unexpected(std::move(found.error()));
	records = std::move(*found);
	const auto nodes = parts_.store.list(key::nodes);
	const auto parsed = nodes ? node_records_of(*nodes) : std::unexpected(nodes.error());
	if (!parsed)
		return std::unexpected(parsed.error());
	return ca_standing(records, *parsed);
}

Result<std::string> Administration::ca_show() const
{
	CaRecords records;
	const auto standing = ca(records);
	if (!standing)
		return std::unexpected(standing.error());
	json::array authorities;
	for (const std::string &certificate : certificates_in(records.certificates.value)) {
		const auto ends_s = crypto::not_after(certificate);
		if (!ends_s)
			return std::unexpected(ends_s.error());
		authorities.push_back(json::object{{"fingerprint", fingerprint_of(certificate)},
						   {"expires_at", format_time_s(*ends_s)},
						   {"signs", authorities.empty()}});
	}
	return json::serialize(
		json::object{{"authorities", std::move(authorities)}, {"rotation", json_of(*standing)}});
}

Result<std::string> Administration::ca_rotate(const std::string &how, const std::string &actor)
{
	if (!how.empty() && how != without_missing)
		return fail(ErrorKind::invalid_argument,
			    text("cluster CA: rotate '", how, "': it is \"\" or \"", without_missing, '"'));
	if (const auto applied = parts_.store.read_barrier(); !applied)
		return std::unexpected(applied.error());
	CaRecords records;
	const auto standing = ca(records);
	const auto root = parts_.root_key();
	const auto now = situation();
	if (!standing || !root || !now)
		return std::unexpected(!standing ? standing.error() : !root ? root.error() : now.error());
	std::vector<std::string> voters;
	for (const consensus::NodeId voter : now->status.configuration.voters)
		if (const NodeRecord *node = now->find(voter))
			voters.push_back(node->node_id);
	auto operations =
		how.empty() ? plan_ca_rotation(records, *root, parts_.self.cluster_id, actor, parts_.now_ms())
			    : plan_without_missing(records, *standing, parts_.self.node_id, voters);
	if (!operations)
		return std::unexpected(std::move(operations.error()));
	if (const auto written = parts_.store.write({std::move(*operations), actor}); !written)
		return std::unexpected(written.error());
	log::info(text("cluster CA: ",
		       how.empty() ? "a rotation was begun by " : "who is missing is left out by ", actor));
	return ca_show();
}

std::string Administration::ca_rotation() const
{
	CaRecords records;
	const auto standing = ca(records);
	return standing ? in_words(*standing) : "";
}

std::vector<std::string> Administration::warnings() const
{
	std::vector<std::string> warnings;
	if (const auto plan = standing(); !plan)
		warnings.push_back(text(plan.error().what, plan_remedy));
	const auto authorities = parts_.store.get(key::ca_certificate);
	if (!authorities || !*authorities)
		return warnings;
	const auto ends_s = crypto::not_after((*authorities)->value);
	const std::int64_t now_s = parts_.now_ms() / 1000;
	if (ends_s && *ends_s - now_s < ca_warning_s)
		warnings.push_back(text("the cluster CA ", *ends_s < now_s ? "has ended " : "ends ",
					format_time_s(*ends_s),
					", and every certificate with it: `neuwerkctl cluster ca rotate`"));
	return warnings;
}

void Administration::turn_ca()
{
	CaRecords records;
	const auto standing = ca(records);
	if (!standing || standing->phase == CaStanding::Phase::none) {
		said_of_ca_.clear();
		return;
	}
	if (const std::string words = in_words(*standing); words != said_of_ca_) {
		log::info(words);
		said_of_ca_ = words;
	}
	if (!standing->missing.empty())
		return;
	const auto root = parts_.root_key();
	auto operations = root ? plan_next_phase(records, *root, *standing) : std::unexpected(root.error());
	if (!operations)
		return complain(operations.error().what);
	if (!parts_.store.write({std::move(*operations), standing->about.actor}))
		return; // again at the next look
	log::info(standing->phase == CaStanding::Phase::trust
			  ? "cluster CA: every member trusts the new one, which signs from now on"
			  : "cluster CA: every member has a certificate by the new one; the old one counts "
			    "no more");
}

Result<std::string> Administration::plan_clear(const std::string &actor)
{
	if (const auto applied = parts_.store.read_barrier(); !applied)
		return std::unexpected(applied.error());
	const auto record = parts_.store.get(key::plan);
	if (!record)
		return std::unexpected(record.error());
	if (!*record)
		return fail(ErrorKind::not_found, "plan of voters: no plan exists");
	if (const auto plan = voter_plan_of(**record))
		return fail(
			ErrorKind::conflict,
			text("plan of voters: the plan is readable and finishes automatically: ",
			     in_words(*plan),
			     ": where it waits for a node that does not come, remove that one with force"));
	if (const auto written = parts_.store.write(
		    {{state::require((*record)->key, (*record)->revision), state::erase((*record)->key)},
		     actor});
	    !written)
		return std::unexpected(written.error());
	log::warning(text("plan of voters: a record that could not be read was cleared by ", actor, ": ",
			  (*record)->value.substr(0, shown_plan_bytes)));
	return json::serialize(json::object{{"cleared", true}});
}

} // namespace neuwerk::cluster
