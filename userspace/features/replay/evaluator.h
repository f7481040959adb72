// Decides whether a draft would treat a stored event differently.
#pragma once

#include "policy/dns/rules.h"
#include "telemetry/history/search.h"

namespace neuwerk::replay {

struct Side {
	Side(model::Policy written, policy::CompiledPolicy tables)
	    : policy(std::move(written)), compiled(std::move(tables)), rules(policy, compiled)
	{
	}

	model::Policy policy;
	policy::CompiledPolicy compiled;
	names::NameRules rules;
};

struct Outcome {
	enum class Effect : std::uint8_t { denied, allowed, none, unknown };

	Effect effect = Effect::none;
	std::string rule = {}; // that decides in the draft: "group/rule", a group, or "default"
};

// Returns the names that a client's groups have resolved to the destination of its packet.
using NamesAt = std::function<std::vector<std::string>(const model::Packet &)>;

// An event counts only if the draft differs both from its stored verdict and from the base policy. An earlier
// change of the policy is therefore not attributed to the draft.
class Evaluator {
public:
	Evaluator(Side base, Side draft, NamesAt names_at = {});

	[[nodiscard]] Outcome evaluate(const history::Record &record) const;
	// The history has no source ports, so such rules are evaluated for a typical one.
	[[nodiscard]] bool has_source_ports() const;

private:
	[[nodiscard]] Outcome of_query(const history::Record &record) const;
	[[nodiscard]] Outcome of_inbound(const history::Record &record) const;
	[[nodiscard]] Outcome of_outbound(const history::Record &record) const;

	[[nodiscard]] std::vector<std::string> other_names(const history::Record &record,
							   const model::Packet &packet) const;

	const Side base_, draft_;
	const NamesAt names_at_;   // may be empty
	const bool reads_headers_; // or query strings, which the history lacks too
};

} // namespace neuwerk::replay
