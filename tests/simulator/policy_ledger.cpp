// Marks of policies: written into documents, found again in what is enforced.
#include "simulator/policy_ledger.h"

#include "base/text.h"

#include <cstdlib>

namespace neuwerk::simulator {

namespace {

constexpr std::string_view document_prefix = "policy/document/";
constexpr std::string_view mark_begin = R"("id":"mark-)";
constexpr model::Packet question = {.source = ipv4(0x0a000005), // 10.0.0.5
				    .destination = ipv4(0xc6336407),
				    .protocol = 17,
				    .source_port = 1,
				    .destination_port = 53,
				    .icmp_type = 0,
				    .icmp_code = 0};

} // namespace

std::string marked_document(std::uint64_t number)
{
	return text(R"({"default_policy":"deny","source_groups":[{"id":"mark-)", number,
		    R"(","mode":"enforce","sources":{"cidrs":["10.0.0.0/24"]},"rules":[{"id":"r","action":")",
		    number % 2 ? "allow" : "deny", R"(","match":{"proto":"udp"}}]}]})");
}

std::string mark_of(const policy::CompiledPolicy &policy)
{
	return std::string(policy.group_name(model::Decider::of(policy::walk(policy, question))));
}

std::string mark_of(std::string_view document)
{
	const std::size_t at = document.find(mark_begin);
	if (at == std::string_view::npos)
		return "default";
	const std::string_view mark = document.substr(at + std::string_view(R"("id":")").size());
	return std::string(mark.substr(0, mark.find('"')));
}

void PolicyLedger::on_record(NodeId node, std::string_view key, std::string_view value)
{
	if (!key.starts_with(document_prefix))
		return;
	const std::uint64_t revision =
		std::strtoull(std::string(key.substr(document_prefix.size())).c_str(), nullptr, 10);
	const std::string mark = mark_of(value);
	const auto [known, is_new] = marks_.try_emplace(revision, mark);
	if (!is_new && known->second != mark)
		witness_.accuse(text("policy revision ", revision, " is ", known->second, ", and ", mark,
				     " on node ", node));
	committed_.insert(mark);
}

void PolicyLedger::on_acknowledged(std::uint64_t revision, std::string_view document)
{
	const auto known = marks_.find(revision);
	if (known == marks_.end() || known->second != mark_of(document))
		witness_.accuse(
			text("policy revision ", revision, " was acknowledged as ", mark_of(document),
			     known == marks_.end() ? " and is not committed" : " and is " + known->second));
}

std::uint64_t PolicyLedger::first_revision_of(const std::string &mark) const
{
	for (const auto &[revision, its_mark] : marks_)
		if (its_mark == mark)
			return revision;
	return 0;
}

void PolicyLedger::on_enforced(NodeId node, const std::string &mark)
{
	if (!committed_.contains(mark))
		witness_.accuse(text("node ", node, " enforces ", mark, ", which nobody has committed"));
}

} // namespace neuwerk::simulator
