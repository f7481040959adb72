// What operators do to a cluster of appliances, and what time does to its clocks.
#include "simulator/appliances.h"

#include "base/text.h"
#include "simulator/appliance.h"

namespace neuwerk::simulator {

namespace {

using daemon::PolicyController;

constexpr std::int64_t second_ms = 1000, day_ms = 86'400'000;

class Appliances final : public Subject {
public:
	explicit Appliances(Cluster &cluster) : cluster_(cluster), ledger_(cluster.witness) {}

	std::unique_ptr<Software> install() override
	{
		return std::make_unique<Appliance>(cluster_, ledger_);
	}
	void step(bool patient) override;
	std::string waits_for() override;
	void judge() override;

private:
	static Appliance &appliance(const Slot &slot)
	{
		return static_cast<Appliance &>(slot.node->software());
	}
	void strike();
	void operate();
	[[nodiscard]] Appliance::Order next_order();
	// Everybody who must know what the leader knows.
	[[nodiscard]] std::vector<Slot *> members();

	Cluster &cluster_;
	PolicyLedger ledger_;
	std::uint64_t last_mark_ = 0;
};

void Appliances::step(bool patient)
{
	if (patient) {
		for (const Slot &slot : cluster_.slots)
			appliance(slot).break_corridor(false);
		return;
	}
	if (!cluster_.flags.calm)
		strike();
	if (cluster_.once_in(60))
		operate();
}

void Appliances::strike()
{
	Appliance &struck = appliance(cluster_.any_slot());
	if (cluster_.once_in(300)) {
		const std::int64_t size_ms = cluster_.random.pick({second_ms / 20, 3 * second_ms, day_ms});
		struck.shift_clock(cluster_.once_in(2) ? size_ms : -size_ms);
	}
	if (cluster_.once_in(150))
		struck.break_corridor(cluster_.once_in(5));
}

// Mostly on the leader, as the API passes writes on; what another one writes goes through the leader's log.
void Appliances::operate()
{
	Slot *leader = cluster_.leader();
	const Slot &slot = leader && cluster_.random.chance(80) ? *leader : cluster_.any_slot();
	appliance(slot).ask(next_order());
}

Appliance::Order Appliances::next_order()
{
	const std::uint32_t order = cluster_.random.below(10);
	if (order == 0)
		return [](PolicyController &control) { (void)control.confirm("alice"); };
	if (order == 1)
		return [this](PolicyController &control) {
			const std::uint64_t revision = control.status().revision;
			if (revision < 2)
				return;
			if (const auto back = control.roll_back(revision - 1, "alice", ""))
				ledger_.on_acknowledged(back->record.revision, back->record.document);
		};
	daemon::PolicyWrite write{.author = "alice", .message = ""};
	if (order <= 3)
		write.confirm_s = 1 + cluster_.random.below(3);
	return [this, write = std::move(write),
		document = marked_document(++last_mark_)](PolicyController &control) mutable {
		write.document = document;
		const auto written = control.write(write);
		cluster_.trace.say("operator hears of ", mark_of(write.document), ": ",
				   written ? text("revision ", written->record.revision)
					   : written.error().what);
		if (written)
			ledger_.on_acknowledged(written->record.revision, written->record.document);
	};
}

std::vector<Slot *> Appliances::members()
{
	std::vector<Slot *> members;
	if (const Slot *leader = cluster_.leader())
		for (Slot &slot : cluster_.slots)
			if (leader->node->status().configuration.holds(slot.node->id()))
				members.push_back(&slot);
	return members;
}

std::string Appliances::waits_for()
{
	std::string waits;
	for (const Slot *slot : members())
		if (const std::string what = appliance(*slot).waits_for(); !what.empty())
			waits += text(waits.empty() ? "" : "; ", "node ", slot->node->id(), ": ", what);
	return waits;
}

void Appliances::judge()
{
	for (const Slot *slot : members())
		appliance(*slot).judge(slot->node->id());
}

std::unique_ptr<Subject> appliances(Cluster &cluster)
{
	return std::make_unique<Appliances>(cluster);
}

} // namespace

const Simulator cluster_simulator = {"cluster_simulator", appliances};

} // namespace neuwerk::simulator
