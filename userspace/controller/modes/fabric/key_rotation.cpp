// Checks every member before a step of a rotation, applies the step locally, and sends it to the others.
#include "controller/modes/fabric/key_rotation.h"

#include "base/printable.h"
#include "base/log.h"
#include "base/text.h"
#include "cluster/fabric/keys.h"

namespace neuwerk::daemon {

namespace {

constexpr Duration ring_change_timeout = std::chrono::seconds(5);

std::string name_of(const fabric::Member &member)
{
	return member.name.empty() ? fabric::name_of_node(member.node) : printable(member.name);
}

Result<v1::gossip::RingChange> ring_change_of(const Link &link, const std::vector<fabric::Member> &members,
					      const std::string &verb, const std::string &key)
{
	v1::gossip::RingChange change;
	change.set_verb(verb);
	if (verb == "add" && fabric::is_example_key(fabric::parse_shared_key(key).value_or("")))
		return fail(ErrorKind::invalid_argument,
			    "key: it is the public example from knot's manual: use `neuwerkctl genkey`");
	if (verb == "add")
		return fabric::parse_shared_key(key).transform([&](const std::string &parsed) {
			change.set_shared_key(parsed);
			change.set_key_id(fabric::id_of_key(parsed, link.config().name));
			return change;
		});
	if (verb != "use" && verb != "remove")
		return fail(ErrorKind::not_found, "a key is added, used or removed: add, use, remove");
	for (const fabric::Member &member : members)
		for (const fabric::KeyId id : member.key_ids)
			if (is_up(member) && fabric::name_of_key(id) == key) {
				change.set_key_id(id);
				return change;
			}
	return fail(ErrorKind::not_found,
		    text("fabric ", link.config().name,
			 ": no member has a key of that id: `neuwerkctl fabric list` shows them"));
}

Result<> check_member(const Link &link, const fabric::Member &member, const v1::gossip::RingChange &change)
{
	const auto refuse = [&](const std::string &why) {
		return fail(ErrorKind::conflict, text("fabric ", link.config().name,
						      ": nothing changed: member ", name_of(member), why));
	};
	if (member.key_ids.empty())
		return refuse(" is not reached from here");
	if (!link.trust().is_accepted_by(member))
		return refuse(text(" takes no order from this node: add ",
				   crypto::to_base64(link.trust().own().public_key), " to its event_acl"));
	if (change.verb() == "remove" && member.key_ids.front() == change.key_id())
		return refuse(" has that key as its primary: use another first");
	return {};
}

DirectMessages::Response handle_ring_change(Link &link, fabric::NodeId from,
					    const DirectMessages::Message &message)
{
	const v1::gossip::RingChange &change = message.ring_change();
	const auto members = link.members();
	const auto sender = std::ranges::find(members, from, &fabric::Member::node);
	if (sender == members.end() || !link.trust().trusts(*sender))
		return DirectMessages::response_of(
			fail(ErrorKind::forbidden, "the sender's signer is not in its event_acl"));
	return DirectMessages::response_of(link.change_ring(change).transform([&] {
		log::info(text("fabric ", link.config().name, ": key ", fabric::name_of_key(change.key_id()),
			       ": ", printable(change.verb()), ", by member ", name_of(*sender)));
		return std::string();
	}));
}

} // namespace

KeyRotation::KeyRotation(const Links &links, DirectMessages &messages) : links_(links), messages_(messages)
{
	messages.add_handler(DirectMessages::Message::kRingChange, handle_ring_change);
}

Result<KeyRotation::Step> KeyRotation::change_ring(const std::string &fabric, const std::string &verb,
						   const std::string &key)
{
	const auto link = NW_TRY(links_.find(fabric));
	NW_TRY(link->service());
	std::vector<fabric::Member> members = link->members();
	const auto change = NW_TRY(ring_change_of(*link, members, verb, key));
	std::vector<std::string> warnings;
	if (const auto down_count = std::erase_if(members, std::not_fn(is_up));
	    down_count != 0 && verb == "remove")
		warnings.emplace_back(
			text(down_count, " members are down: they need the new key in their configuration"));
	// Removing the previous key excludes the members that were not given the new one.
	const auto lacks_new_key = [&](const fabric::Member &member) {
		return !member.key_ids.empty() && member.key_ids.front() == change.key_id();
	};
	if (verb == "remove" && link->previous_key_id() == change.key_id())
		if (const auto count = std::erase_if(members, lacks_new_key))
			warnings.push_back(
				text(count, " members are excluded until they restart with the new key"));
	std::vector<fabric::NodeId> others;
	for (const fabric::Member &member : members) {
		NW_TRY(check_member(*link, member, change));
		if (&member != &members.front())
			others.push_back(member.node);
	}
	NW_TRY(link->change_ring(change));
	log::info(text("fabric ", fabric, ": key ", fabric::name_of_key(change.key_id()), ": ", verb));
	v1::gossip::Direct message;
	*message.mutable_ring_change() = change;
	const auto answers = messages_.request(*link, others, message, ring_change_timeout);
	for (std::size_t i = 0; i < answers.size(); i++)
		if (const auto &answer = answers[i]; !answer || answer->status() != 200)
			return fail(ErrorKind::unavailable,
				    text("fabric ", fabric, ": member ", name_of(members[i + 1]), ": ",
					 answer ? printable(answer->body()) : "no answer",
					 "; the fabric goes on: repeat this step"));
	return Step{change.key_id(), members.size(), std::move(warnings)};
}

void KeyRotation::send_primary(Link &link, fabric::NodeId member, const std::string &primary)
{
	v1::gossip::Direct message;
	message.mutable_ring_change()->set_shared_key(primary);
	message.mutable_ring_change()->set_key_id(fabric::id_of_key(primary, link.config().name));
	for (const char *verb : {"add", "use"}) {
		message.mutable_ring_change()->set_verb(verb);
		(void)messages_.request(link, {member}, message, ring_change_timeout);
	}
}

} // namespace neuwerk::daemon
