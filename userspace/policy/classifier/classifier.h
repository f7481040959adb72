// Compiles ordered entries into the lookup tables of the BPF maps. It does not depend on policy documents.
#pragma once

#include "base/result.h"
#include "policy/model/packet.h"
#include "policy/classifier/entries.h"
#include "policy/sets/tables/set_tables.h"

#include <functional>
#include <span>

namespace neuwerk::policy {

// The thresholds for the form of a classifier. Tests change them to get forests from small policies.
struct Shape {
	std::uint32_t diagram_nodes = 512; // a policy that needs more is a forest, if it can be
	std::uint32_t trees = 16;
	std::uint32_t free_boxes = 4096; // beyond those that the number of rules allows
};

struct Budget {
	std::uint32_t nodes = 1u << 17;
	std::uint32_t decisions = 1u << 17;
	Shape shape = {};
};

// The orders of two entries. The trees omit a part of the second one, because the first one shadows it.
struct Hiding {
	std::uint32_t by, hidden;

	auto operator<=>(const Hiding &) const = default;
};

// Metadata that draft.h needs and the tables of a forest lack.
struct ForestNotes {
	std::vector<Hiding> hidings;     // ascending
	std::vector<std::uint32_t> rest; // orders in the diagrams beside the trees
	std::size_t first_rest_node = 0, end_of_rest = 0;
	bool is_tight = false; // near a limit: the entries of a draft might not compile
};

// A diagram (abi/policy.h) where that is small, otherwise a forest (abi/forest.h).
struct Classifier {
	std::vector<nw_policy_node> nodes;
	std::vector<nw_decision> decisions;
	std::uint32_t root = 0;
	std::uint32_t families = 0; // the reference of a nw_families before that root; 0: IPv4 alone
	Entries entries;            // its input; empty if another node or a draft has compiled it
	ForestNotes notes;
	sets::SetTables sets = {}; // the content of the address sets that it tests
};

// An error names the exceeded limit, such as "more than 1024 nodes".
[[nodiscard]] Result<Classifier> classifier_of(Entries entries, Budget budget, Work &work);

// The same, but never a forest.
[[nodiscard]] Result<Classifier> diagram_of(Entries entries, Budget budget, Work &work);

// The decision indices that bpf/classify.h returns.
struct Ruling {
	std::uint32_t decision, audit;
	std::uint32_t inspection = 0; // enum nw_inspection, of the decisions behind a link
};
using Values = std::array<std::uint32_t, NW_FIELD_COUNT>;
using IsGranted = std::function<bool(std::uint16_t group, std::uint16_t set)>;
// Without `packet`, the destination is in no address set.
[[nodiscard]] Ruling classify(const Classifier &classifier, const Values &values, const IsGranted &is_granted,
			      const model::Packet *packet = nullptr);
// Both addresses must have the same family, which the classifier must support.
[[nodiscard]] Values values_of(const Classifier &classifier, const model::Packet &packet);
[[nodiscard]] nw_decision decision_at(std::span<const nw_decision> decisions, Ruling ruling);

// Tables that lie in a Classifier, or in one bank of the maps.
struct TableView {
	std::span<const nw_policy_node> nodes;
	std::span<const nw_decision> decisions;
	std::uint32_t root; // as in nw_policy_active
	sets::SetTables sets;
};
// The decisions that a packet's addresses and ports lead to, in the order of evaluation. Each but the last
// has a grant set, and applies only if its rule matches the connection. Empty if the tables are damaged.
[[nodiscard]] std::vector<nw_decision> reachable_decisions(const TableView &tables,
							   const model::Packet &packet);

// Returns the decisions of the entries that decide some packet. It may include an entry that only hundreds of
// others together shadow.
[[nodiscard]] std::vector<nw_decision> decisions_in_use(const Classifier &classifier);

// Lists packets with different outcomes, one for each pair of decisions. A `complete` result without examples
// proves that there is none. A result is incomplete if the search reached its work limit or `example_limit`.
struct Disagreement {
	struct Example {
		model::Packet query;
		nw_decision from, to;
	};
	std::vector<Example> examples;
	bool complete;
};
inline constexpr std::uint32_t disagreement_work_limit = 1u << 24; // slices looked at, about 20 ns each
[[nodiscard]] Disagreement disagree(const Classifier &from, const Classifier &to, std::size_t example_limit);

// Two decisions treat a packet alike if they have the same outcome. By default it is 1 for an allow, else 0.
using Outcome = std::function<std::uint32_t(const nw_decision &)>;
struct Outcomes {
	Outcome from, to;
};
[[nodiscard]] Disagreement disagree(const Classifier &from, const Classifier &to, std::size_t example_limit,
				    const Outcomes &outcomes);
// Compares lists of entries that need not be compiled.
[[nodiscard]] Disagreement disagree(const Entries &from, const Entries &to, std::size_t example_limit,
				    const Outcomes &outcomes);

} // namespace neuwerk::policy
