// Combines the recorded members with those that the fabric sees.
#include "controller/modes/leaderless/roster.h"

#include "base/json_fields.h"
#include "base/text.h"
#include "cluster/fabric/keys.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

std::vector<state::Operation> removal_of(const RecordsMember &member)
{
	return {state::erase(text(records::key::leaderless_members, member.id)),
		state::put(text(records::key::forgotten_members, member.id), member.label())};
}

void Roster::refresh(const Link *link, const state::Store &store)
{
	recorded_.clear();
	members_.clear();
	peers_.clear();
	for (const state::Record &record :
	     store.list(records::key::leaderless_members).value_or(std::vector<state::Record>())) {
		const std::string id = record.key.substr(records::key::leaderless_members.size());
		const auto fields = json_fields::object_of(record.value).value_or(boost::json::object());
		recorded_[id] = record.value;
		members_[id] = {id, json_fields::text_member(fields, "name").value_or(""),
				json_fields::text_member(fields, "endpoint").value_or("")};
		members_[id].instance_id = json_fields::text_member(fields, "instance_id").value_or("");
	}
	const auto seen = link ? link->members() : std::vector<fabric::Member>();
	if (!seen.empty())
		own_id_ = fabric::name_of_node(seen.front().node);
	for (const fabric::Member &member : seen) {
		if (!is_up(member) || member.public_key.empty())
			continue;
		const std::string id = fabric::name_of_node(member.node);
		members_[id] = {id, member.name, format_endpoint(member.endpoint), false, true};
		members_[id].instance_id = about_of(member).instance_id();
		if (id != own_id_ && link->trust().shares_key_trust(member) && link->trust().trusts(member))
			peers_.insert(member.node);
	}
	members_[own_id_].is_self = true;
}

std::vector<RecordsMember>
Roster::members(const std::map<leaderless::Id, leaderless::PeerStatus> &replication) const
{
	auto by_id = members_;
	for (const auto &[id, peer] : replication)
		by_id[fabric::name_of_node(id)].peer = peer;
	std::vector<RecordsMember> all;
	all.reserve(by_id.size());
	for (auto &[id, member] : by_id)
		all.push_back(std::move(member));
	std::ranges::stable_sort(all, {}, &RecordsMember::label);
	return all;
}

std::size_t Roster::recorded_up_count() const
{
	return static_cast<std::size_t>(std::ranges::count_if(members_, [this](const auto &each) {
		return each.second.is_up && !each.second.is_self && recorded_.contains(each.first);
	}));
}

std::vector<state::Operation> Roster::registration(bool is_named_alike) const
{
	const RecordsMember &self = members_.at(own_id_);
	if (!self.is_up)
		return {};
	boost::json::object fields{
		{"name", self.name}, {"endpoint", self.endpoint}, {"feature_level", state::command_version}};
	if (!self.instance_id.empty())
		fields["instance_id"] = self.instance_id;
	const std::string record = boost::json::serialize(fields);
	std::vector<state::Operation> changes;
	if (!recorded_.contains(own_id_) || recorded_.at(own_id_) != record)
		changes.push_back(state::put(text(records::key::leaderless_members, own_id_), record));
	for (const auto &[id, other] : members_)
		if (!other.is_up && (other.name == self.name || !is_named_alike) &&
		    other.endpoint == self.endpoint)
			std::ranges::move(removal_of(other), std::back_inserter(changes));
	return changes;
}

} // namespace neuwerk::daemon
