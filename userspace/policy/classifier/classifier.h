// The front door of policy/classifier/: ordered entries in, the tables of the maps out. It knows no
// documents.
#pragma once

#include "base/result.h"
#include "policy/model/packet.h"
#include "policy/classifier/entries.h"
#include "policy/sets/tables/set_tables.h"

#include <functional>
#include <span>

namespace neuwerk::policy {

// What a policy becomes; with other values, tests make forests of small policies.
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

// Orders of two entries: trees lack the second one somewhere, because the first one covers it there.
struct Hiding {
	std::uint32_t by, hidden;

	auto operator<=>(const Hiding &) const = default;
};

// What a forest does not show, and draft.h needs.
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
	Entries entries;            // what it was compiled from; none where another node did that, or a draft
	ForestNotes notes;
	sets::SetTables sets = {}; // the content of the address sets that it tests
};

// Fails with what it would need, as words: "more than 1024 nodes".
[[nodiscard]] Result<Classifier> classifier_of(Entries entries, Budget budget, Work &work);

// The same, but never a forest.
[[nodiscard]] Result<Classifier> diagram_of(Entries entries, Budget budget, Work &work);

// Indices of decisions, as bpf/classify.h answers.
struct Ruling {
	std::uint32_t decision, audit;
	std::uint32_t inspection = 0; // enum nw_inspection, of the decisions behind a link
};
using Values = std::array<std::uint32_t, NW_FIELD_COUNT>;
using IsGranted = std::function<bool(std::uint16_t group, std::uint16_t set)>;
// Without `packet`, the destination is in no address set.
[[nodiscard]] Ruling classify(const Classifier &classifier, const Values &values, const IsGranted &is_granted,
			      const model::Packet *packet = nullptr);
// Of a packet whose addresses are of one family, and of one that the classifier knows.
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

// Those of the entries that decide some packet, and perhaps of one that hundreds of others hide together.
[[nodiscard]] std::vector<nw_decision> decisions_in_use(const Classifier &classifier);

// Packets whose fate differs, one for each pair of decisions. Exact: `complete` and no example means that no
// packet is treated differently. Not complete: gave up at a limit of work or at `example_limit`.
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
