// Simulates complete members with real keys under loss, partitions and stalls, on one thread from one seed.
#pragma once

#include "cluster/fabric/fabric.h"

#include <deque>
#include <functional>
#include <map>
#include <random>

namespace neuwerk::fabric {

using namespace std::chrono_literals;

class World;

struct Machine final : Host, Listener {
	Machine(World &its_world, std::size_t its_index) : world(its_world), index(its_index) {}

	void start(); // with the next generation
	void kill();
	// For calls that may move its deadline.
	Fabric *operator->();
	[[nodiscard]] std::optional<std::string> read(const std::string &key) const; // of the map `cache`
	[[nodiscard]] Status status() const
	{
		return fabric->status();
	}
	[[nodiscard]] std::size_t count(Notice::Kind kind) const;
	[[nodiscard]] std::uint64_t refused_frames() const;

	[[nodiscard]] Instant now() const override;
	[[nodiscard]] std::int64_t wall_ms() const override;
	[[nodiscard]] std::string random_bytes(std::size_t count) override;
	void send(const Route &route, std::string frame) override;
	void on_notice(const Notice &notice) override;
	void on_event(const Event &event) override;
	void on_direct(NodeId from, std::string_view message) override
	{
		if (direct_handler)
			direct_handler(from, message);
	}
	[[nodiscard]] bool may_emit(std::string_view topic, std::string_view public_key) const override;

	World &world;
	const std::size_t index;
	Settings settings;
	std::optional<Fabric> fabric;
	// Gets the frames of a machine that runs no fabric.
	std::function<void(const Route &, std::string_view)> impostor;
	std::function<void(NodeId, std::string_view)> direct_handler;
	std::int64_t clock_error_ms = 0;
	Instant paused_until;
	int side = 0; // of a split
	Instant tick_due = Instant::max();

	// Since its last start.
	std::map<Notice::Kind, std::size_t> notice_counts;
	std::size_t dialled_count = 0; // frames for a stream of its own
	std::string last_reason;
	std::vector<Event> events;
};

class World {
public:
	// Not started. The first three are the seeds; all have the map `cache`.
	explicit World(std::size_t count, std::uint64_t seed = 1);

	Machine &operator[](std::size_t index)
	{
		return machines[index];
	}
	Machine &add(); // with the shared settings of the first
	void change_all(const std::function<void(Settings &)> &change);
	// Starts all members within a second. Returns false unless they all find each other and catch up.
	[[nodiscard]] bool form();

	void run(Duration time);
	// Polls every 10 ms. Returns Duration::max() on a timeout.
	Duration run_until(const std::function<bool()> &holds, Duration limit = 2min);
	[[nodiscard]] bool all(const std::function<bool(const Machine &)> &holds) const; // if running
	[[nodiscard]] bool is_whole() const; // each running member sees all others that run
	[[nodiscard]] std::size_t count(Notice::Kind kind) const;
	void split(std::size_t first_of_other_side);
	void heal();

	// Arrives whatever the network does.
	void inject(std::size_t from, std::size_t to, TransportKind way, std::string frame,
		    Duration delay = 1ms);
	void transmit(std::size_t from, const Route &route, std::string frame);
	void touch(Machine &machine);

	std::deque<Machine> machines;
	std::mt19937_64 random;
	Instant now;
	double loss = 0; // of datagrams; a stream repeats, and is late
	// Sees every frame; true: it is lost.
	std::function<bool(std::size_t from, std::size_t to, TransportKind way, const std::string &frame)>
		filter;
	std::size_t first_guest = SIZE_MAX; // machines from here on may emit only custom.*
	std::uint64_t sent_bytes = 0;       // with IP and UDP headers

private:
	struct Step {
		std::size_t to, from;
		TransportKind way;
		std::string frame; // none: a tick
	};
	void perform(Instant due, Step step);
	[[nodiscard]] bool is_lost();

	std::multimap<Instant, Step> steps_;
	std::vector<Machine *> touched_;
	std::map<std::pair<std::size_t, std::size_t>, Instant> last_on_stream_;
};

[[nodiscard]] bool is_soak();

} // namespace neuwerk::fabric
