// Runs two pollers through seeded sequences of loss, restarts, split brain and policy changes.
#include "base/text.h"
#include "dataplane/sharing/sharing.h"
#include "dataplane/sim/test_site.h"

#include <random>
#include <set>

namespace neuwerk::dataplane::test {

namespace {

constexpr std::uint16_t open_port = 1000, disputed_port = 2000, ports_per_node = 96;
constexpr int steps_per_s = 5;

using Translation = std::tuple<int, int, int, int>; // protocol, remote port, external port, inside port

void require(bool holds, const char *otherwise)
{
	if (!holds)
		throw std::runtime_error(otherwise);
}

struct PairNode {
	PairNode(int index, std::uint64_t process)
	    : site({.first_port = static_cast<__u16>(40000 + index * ports_per_node),
		    .last_port = static_cast<__u16>(39999 + (index + 1) * ports_per_node)})
	{
		site.apply(site_policy());
		restart(process);
	}
	void restart(std::uint64_t process)
	{
		sharing.reset();
		site.sim.restart_poller();
		sharing = std::make_unique<FlowSharing>(site.sim.tracker(), site.sim.inspector(), process,
							site.sim.now_ns());
	}
	[[nodiscard]] std::set<Translation> table() const
	{
		std::set<Translation> all;
		std::set<std::tuple<int, int, int>> ports;
		for (const nw_flow_line &line : site.sim.lines()) {
			if (line.sequence == 0 || line.protocol == NW_LINE_PROTOCOL_DEAD ||
			    nw_is_inbound(&line))
				continue;
			require(ports.emplace(line.protocol, line.remote_port_be, line.external_port_be)
					.second,
				"a NAT port is used twice");
			all.emplace(line.protocol, NW_HOST16(line.remote_port_be),
				    NW_HOST16(line.external_port_be), NW_HOST16(line.inside_port_be));
		}
		return all;
	}

	Site site;
	std::unique_ptr<FlowSharing> sharing;
	v1::NextBatchRequest request;
	v1::FlowBatch delayed;
};

struct Connection {
	Frame inside, outside;
	int opened_at, opened_in_round;
	int period_s, due_s, end_s;
	int missing_s = 0;

	[[nodiscard]] Translation translation() const
	{
		return {inside.protocol, inside.destination_port, outside.source_port, inside.source_port};
	}
};

class PairWorld {
public:
	explicit PairWorld(std::uint32_t seed) : random_(seed)
	{
		reboot(0);
		reboot(1);
	}

	[[nodiscard]] std::string describe() const
	{
		return text(" at ", now_s_, " s, after the faults", history_);
	}

	void run()
	{
		for (; round_ < 12; round_++) {
			begin_fault();
			for (int left_s = 1 + below(90); left_s > 0; left_s--) {
				if (below(3) == 0)
					open();
				pass_second();
			}
			heal();
		}
		connections_.clear();
		for (std::uint32_t i = 0; i < 2 * Site::timeouts.tcp_established_s + 30; i++)
			pass_second();
		require(nodes_[0]->table().empty() && nodes_[1]->table().empty(),
			"an unused flow never ends");
	}

private:
	enum Fault {
		none,
		handover,
		loss,
		partition,
		split_brain,
		poller_restart,
		power_loss,
		standby_denies,
		fault_count
	};

	int below(int limit)
	{
		return static_cast<int>(random_() % limit);
	}
	void reboot(int index)
	{
		nodes_[index] = std::make_unique<PairNode>(index, random_());
	}
	PairNode &standby()
	{
		return *nodes_[1 - active_];
	}

	void begin_fault()
	{
		fault_ = static_cast<Fault>(below(fault_count));
		if (fault_ == handover || (fault_ == power_loss && below(2) == 0))
			active_ = 1 - active_;
		history_ += text(' ', int{fault_}, " (", now_s_, " s, node ", active_, ')');
		if (fault_ == power_loss)
			reboot(1 - active_);
		if (fault_ == poller_restart)
			nodes_[below(2)]->restart(random_());
		if (fault_ == standby_denies)
			standby().site.apply(site_policy(
				"{id: tcp, action: deny, match: {proto: tcp, dst_ports: [2000]}}, {id: udp, "
				"action: deny, match: {proto: udp, dst_ports: [2000]}}"));
	}

	void heal()
	{
		if (fault_ == standby_denies)
			standby().site.apply(site_policy());
		fault_ = fault_count;
		// Unused flows keep expiring, each a moment apart on the two nodes.
		std::set<Translation> unsettled = differences();
		for (int waited_s = 0; waited_s < 3 || !unsettled.empty(); waited_s++) {
			require(waited_s < 25, "the tables do not converge");
			pass_second();
			const std::set<Translation> now = differences();
			std::erase_if(unsettled,
				      [&](const Translation &each) { return !now.contains(each); });
			for (const Connection &each : connections_)
				if (now.contains(each.translation()))
					unsettled.insert(each.translation());
		}
	}
	[[nodiscard]] std::set<Translation> differences() const
	{
		std::set<Translation> found;
		std::ranges::set_symmetric_difference(nodes_[0]->table(), nodes_[1]->table(),
						      std::inserter(found, found.end()));
		return found;
	}

	void open()
	{
		const bool is_tcp = below(2) == 0;
		const int node = fault_ == split_brain ? below(2) : active_;
		Frame frame{.source_port = next_port_++,
			    .destination_port = below(3) == 0 ? disputed_port : open_port,
			    .protocol = static_cast<__u8>(is_tcp ? NW_PROTOCOL_TCP : NW_PROTOCOL_UDP)};
		const Delivery first = nodes_[node]->site.send(frame);
		require(first.is_forwarded && nodes_[node]->site.send(reply_to(first.frame)).is_forwarded,
			"a connection does not open");
		frame.tcp_flags = NW_SEEN_ACK;
		connections_.push_back({frame, first.frame, node, round_, 1 + below(is_tcp ? 150 : 30),
					now_s_, now_s_ + below(400)});
	}

	void use(const Connection &each)
	{
		const bool is_new = each.opened_in_round == round_;
		Site &site = nodes_[is_new                  ? each.opened_at
				    : fault_ == split_brain ? split_side(each)
							    : active_]
				     ->site;
		const Delivery in = site.send(reply_to(each.outside, NW_SEEN_ACK)),
			       out = site.send(each.inside);
		require(in.is_forwarded && out.is_forwarded, "a connection is lost");
		require(in.frame.destination_port == each.inside.source_port &&
				out.frame.source_port == each.outside.source_port,
			"a NAT port has changed its owner");
		if (fault_ == standby_denies && each.inside.destination_port == disputed_port)
			require(!standby().site.send(each.inside).is_forwarded, "a denied flow passes");
	}
	[[nodiscard]] static int split_side(const Connection &each)
	{
		return each.inside.source_port % 2;
	}

	void carry(PairNode &from, PairNode &to)
	{
		const auto is_lost = [&] {
			return fault_ == partition || fault_ == split_brain ||
			       (fault_ == loss && below(3) == 0);
		};
		from.request.set_is_standby(&from == &standby() && fault_ != split_brain);
		const v1::NextBatchReply next =
			from.sharing->next_batch(std::exchange(from.request, {}), from.site.sim.now_ns());
		if (fault_ == loss && below(10) == 0)
			(void)to.sharing->apply(from.delayed, to.site.sim.now_ns());
		if (next.batch().empty() || is_lost())
			return;
		v1::FlowBatch batch;
		batch.ParseFromString(next.batch());
		if (const v1::BatchReceipt receipt = to.sharing->apply(batch, to.site.sim.now_ns());
		    !is_lost())
			*from.request.mutable_receipt() = receipt;
		if (below(5) == 0)
			from.delayed = batch;
	}

	void pass_second()
	{
		std::erase_if(connections_, [&](const Connection &each) { return each.end_s < now_s_; });
		for (Connection &each : connections_)
			if (each.due_s <= now_s_ && fault_ != fault_count) {
				use(each);
				each.due_s = now_s_ + each.period_s;
			}
		for (int step = 0; step < 2 * steps_per_s; step++) {
			PairNode &node = *nodes_[step % 2];
			node.site.sim.advance(second_ns / steps_per_s);
			(void)node.site.sim.take_events();
			node.sharing->advance(node.site.sim.now_ns());
			carry(node, *nodes_[1 - step % 2]);
		}
		now_s_++;
		if (fault_ > handover)
			return;
		const std::set<Translation> copies = standby().table();
		for (Connection &each : connections_) {
			each.missing_s = copies.contains(each.translation()) ? 0 : each.missing_s + 1;
			require(each.missing_s < 3, "the standby lacks a flow");
		}
	}

	std::mt19937 random_;
	std::string history_;
	std::array<std::unique_ptr<PairNode>, 2> nodes_;
	std::vector<Connection> connections_;
	Fault fault_ = none; // fault_count: it has just ended, and the clients are silent
	int active_ = 0, round_ = 0, now_s_ = 0;
	std::uint16_t next_port_ = 5000;
};

std::string simulate(std::uint32_t seed)
{
	PairWorld world(seed);
	try {
		world.run();
	} catch (const std::runtime_error &violation) {
		return violation.what() + world.describe();
	}
	return "ok";
}

} // namespace

TEST_CASE("the tables of a pair converge, keep every connection, and pass nothing that is denied")
{
	const std::uint32_t seed_count = secure_getenv("NW_SOAK") ? 500 : 20;
	for (std::uint32_t seed = 1; seed <= seed_count; seed++) {
		CAPTURE(seed);
		CHECK(simulate(seed) == "ok");
	}
}

} // namespace neuwerk::dataplane::test
