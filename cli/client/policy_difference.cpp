// Formats the comparison of two policies as text.
#include "client/policy_difference.h"

#include "client/explanation.h"
#include "client/protocols.h"
#include "base/address.h"
#include "base/text.h"

#include <algorithm>
#include <array>
#include <set>

namespace neuwerk::cli {

namespace {

constexpr std::size_t list_limit_count = 6; // of a list of values on one line
constexpr std::size_t previewed_inspection_limit_count = 5;

// "80, 443, 8000-8080 and 12 more"
std::string enumeration(const Json::Array &values)
{
	std::string out;
	for (std::size_t i = 0; i < std::min(values.size(), list_limit_count); i++)
		out += (i == 0 ? "" : ", ") + values[i].text();
	if (values.size() > list_limit_count)
		out += text(" and ", values.size() - list_limit_count, " more");
	return out;
}

std::string value_words(const Json &value)
{
	if (value.is_null())
		return "(not set)";
	if (value.is_array())
		return enumeration(value.items());
	return value.is_object() ? value.compact() : value.text();
}

// A small change of a long list is shown as the added and removed items.
std::string change_words(const Json &from, const Json &to)
{
	const bool are_lists = from.is_array() && to.is_array();
	if (!are_lists || std::max(from.items().size(), to.items().size()) <= list_limit_count)
		return text(value_words(from), " => ", value_words(to));
	const auto missing_in = [](const Json &other, const Json &list) {
		std::set<std::string> known;
		for (const Json &value : other.items())
			known.insert(value.text());
		Json::Array missing;
		for (const Json &value : list.items())
			if (!known.contains(value.text()))
				missing.push_back(value);
		return enumeration(missing);
	};
	const std::string gone = missing_in(to, from), added = missing_in(from, to);
	if (gone.empty() && added.empty())
		return "reordered";
	return text(gone.empty() ? "" : "without " + gone, gone.empty() || added.empty() ? "" : ", ",
		    added.empty() ? "" : "with " + added);
}

std::string field_lines(const Json &diff, const std::string &path)
{
	std::string out;
	for (const Json &change : diff["fields"].items())
		if (change["path"].text() == path &&
		    (!path.empty() || change["field"].text() == "default_policy"))
			out += text("  ", change["field"].text(), ": ",
				    change_words(change["from"], change["to"]), '\n');
	return out;
}

std::string change_lines(const char *what, const Json &changes, const Json &diff)
{
	std::string out;
	for (const auto &[kind, names] : changes.members())
		for (const Json &name : names.items()) {
			out += text(what, ' ', kind, ": ", name.text(), '\n');
			if (kind == "changed")
				out += field_lines(diff, name.text());
		}
	return out;
}

// The fields of a set have only the items that are removed and added.
std::string top_level_lines(const Json &diff)
{
	std::string out;
	for (const Json &change : diff["fields"].items()) {
		const std::string field = change["field"].text();
		if (!change["path"].text().empty() || field == "default_policy")
			continue;
		out += text(field, " changed",
			    field.starts_with("sets.") ? ""
						       : ": " + change_words(change["from"], change["to"]),
			    '\n');
		for (const auto &[key, sign] : {std::pair("from", "  - "), {"to", "  + "}})
			for (const Json &item : change[key].items())
				out += text(sign, item.text(), '\n');
	}
	return out;
}

// Names the sets and the TLS and HTTP rules that change, because no example packet may show that.
std::string edited_line(const Json &diff)
{
	std::set<std::string> names;
	for (const Json &change : diff["fields"].items())
		if (const std::string field = change["field"].text(); field.starts_with("sets."))
			names.insert(field);
		else if (field.starts_with("match.tls"))
			names.insert(change["path"].text());
	return names.empty() ? "" : text("~ changes ", enumeration({names.begin(), names.end()}), '\n');
}

std::string packet_words(const Json &packet)
{
	const std::string protocol = protocol_name(packet["protocol"]);
	const auto end = [&](const char *address, const char *port) {
		return has_ports(protocol) ? with_port(packet[address].text(), packet[port].number())
					   : packet[address].text();
	};
	std::string destination =
		end(packet["hostname"].is_null() ? "destination" : "hostname", "destination_port");
	if (packet["any_external_address"].truth())
		destination = "(external address):" + packet["destination_port"].text();
	std::string words = text(packet["inbound"].truth() ? "inbound " : "", protocol, ' ',
				 end("source", "source_port"), " -> ", destination);
	if (protocol.starts_with("icmp"))
		words += text(" type ", packet["icmp_type"].text(), " code ", packet["icmp_code"].text());
	return words;
}

std::string decider_words(const Json &fate)
{
	const std::string rule = fate["rule"].text();
	return fate["group"].text() + (rule.empty() ? std::string(" (default)") : '/' + rule);
}

std::string fate_words(const Json &fate)
{
	std::string verdict = fate["rejected"].truth() ? "rejected" : fate["verdict"].text();
	if (verdict == "dropped_no_flow")
		return "closed";
	if (!fate["forward_to"].is_null())
		verdict = "forwarded to " + fate["forward_to"].text();
	return text(verdict, " by ", decider_words(fate));
}

std::string example_words(const Json &example)
{
	return text(packet_words(example["packet"]), ": ", fate_words(example["from"]), " => ",
		    fate_words(example["to"]), '\n');
}

// "tcp, to 203.0.113.0/24, port 80, 443"
std::string match_words(const Json &match)
{
	struct Selector {
		std::string_view key, words;
	};
	constexpr std::array<Selector, 8> selectors{{{"proto", ""},
						     {"dst_cidrs", "to "},
						     {"hosts", "to "},
						     {"src_ports", "from port "},
						     {"dst_ports", "port "},
						     {"icmp_types", "type "},
						     {"icmp_codes", "code "},
						     {"dns_hostname", "to names like "}}};
	std::string out = match["internal"].truth() ? "internal" : "";
	if (match["asymmetric"].truth())
		out += ", asymmetric";
	for (const Selector &selector : selectors)
		if (const Json &value = match[selector.key]; !value.is_null())
			out += text(out.empty() ? "" : ", ", selector.words, value_words(value));
	if (!match["tls"].is_null())
		out += out.empty() ? "tls" : ", tls";
	return out.empty() ? "everything" : out;
}

// Users recognise a change by the rule that allows the packet, before or after it.
std::string preview_line(const Json &example)
{
	const bool opens = example["to"]["allowed"].truth();
	if (opens == example["from"]["allowed"].truth())
		return "~ changes " + example_words(example);
	const Json &fate = example[opens ? "to" : "from"];
	const bool has_match = !fate["match"].is_null();
	return text(opens ? "+ opens   " : "- closes  ", decider_words(fate),
		    has_match ? text(" (", match_words(fate["match"]), ')') : "", ", such as ",
		    packet_words(example["packet"]), '\n');
}

std::string access_lines(const Json &access)
{
	std::string out;
	for (const Json &change : access["changes"].items()) {
		const std::string effect = change["effect"].text();
		out += text(effect == "opens"    ? "+ "
			    : effect == "closes" ? "- "
						 : "~ ",
			    change["sentence"].text(), '\n');
	}
	return out.empty() || access["complete"].truth()
		       ? out
		       : out + "This list may lack changes and exceptions.\n";
}

std::string warning_lines(const Json &diff)
{
	std::string out;
	for (const Json &warning : diff["warnings"].items())
		out += text("warning: ", warning.text(), '\n');
	if (const Json &pending = diff["confirm"]; !pending.is_null())
		out += text(
			"warning: revision ", pending["revision"].number(), " awaits confirmation until ",
			pending["deadline"].text(),
			": a write needs --confirm, replaces that deadline, and is confirmed or rolled back "
			"together with it\n");
	return out;
}

// No example packet shows these changes.
std::string inspection_lines(const Json &access)
{
	std::string out;
	std::size_t count = 0;
	for (const Json &change : access["changes"].items())
		if (change["effect"].text() == "inspects" && count++ < previewed_inspection_limit_count)
			out += text("~ ", change["sentence"].text(), '\n');
	return out;
}

std::string flow_words(const Json &flows)
{
	const std::uint64_t evaluated = flows["judged"].number(), active = flows["active"].number();
	std::uint64_t ending = flows["ending"].number();
	const bool is_estimate = evaluated < active && evaluated > 0;
	if (is_estimate)
		ending = static_cast<std::uint64_t>(static_cast<double>(ending) /
						    static_cast<double>(evaluated) *
						    static_cast<double>(active));
	return text(is_estimate ? "about " : "", ending, " of ", active,
		    active == 1 ? " flow ends" : " flows end");
}

} // namespace

std::string render_difference(const Json &diff, const Style &style)
{
	if (style.format != Format::table)
		return structured(diff, style.format);
	std::string out =
		change_lines("group", diff["groups"], diff) + change_lines("rule", diff["rules"], diff);
	if (diff["default_policy_changed"].truth())
		out += "default_policy changed\n" + field_lines(diff, "");
	out += top_level_lines(diff);
	if (diff["equivalent"].truth())
		return out + "no packet is treated differently\n" + warning_lines(diff);
	out += access_lines(diff["access"]);
	for (const Json &example : diff["examples"].items())
		out += "packet " + example_words(example);
	if (!diff["complete"].truth())
		out += "there may be more packets that are treated differently\n";
	if (diff["flows"]["ending"].number() > 0)
		out += flow_words(diff["flows"]) + '\n';
	return out + warning_lines(diff);
}

bool is_different(const Json &diff)
{
	const auto has_names = [](const Json &changes) {
		return std::ranges::any_of(changes.members(),
					   [](const auto &member) { return !member.second.items().empty(); });
	};
	return !diff["equivalent"].truth() || diff["default_policy_changed"].truth() ||
	       has_names(diff["groups"]) || has_names(diff["rules"]) || !diff["fields"].items().empty();
}

std::string preview_of(const Json &diff)
{
	std::string out = edited_line(diff) + inspection_lines(diff["access"]);
	if (diff["equivalent"].truth())
		return out + "no packet is treated differently\n";
	const std::size_t example_limit_count =
		preview_line_limit - 2 - static_cast<std::size_t>(std::ranges::count(out, '\n'));
	const Json::Array &examples = diff["examples"].items();
	const std::size_t shown = std::min(examples.size(), example_limit_count);
	for (std::size_t i = 0; i < shown; i++)
		out += preview_line(examples[i]);
	const std::uint64_t opens = diff["opens"].number(), closes = diff["closes"].number();
	if (opens + closes > shown || examples.size() > shown || !diff["complete"].truth())
		out += "and more: run `neuwerkctl policy diff` for details\n";
	if (diff["opens"].is_null()) // This appliance sends no counts.
		return out;
	return out + text("opens ", opens, ", closes ", closes,
			  diff["flows"].is_null() ? "" : "; " + flow_words(diff["flows"]), '\n');
}

std::string drastic_part_of(const Json &diff)
{
	const Json &flows = diff["flows"];
	std::string out;
	if (diff["closes_everything"].truth())
		out = "this policy denies all traffic that is allowed now";
	if (flows["ending"].number() * 2 > flows["judged"].number())
		out += (out.empty() ? "" : "; ") + flow_words(flows);
	return out;
}

} // namespace neuwerk::cli
