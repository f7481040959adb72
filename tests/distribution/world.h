// Simulates control planes, relays and data planes on one thread with a virtual clock. The protocol code,
// signatures and caches are real. The network, disks and enforcement are simulated.
//
// Every test fails if a node enforces an unpublished policy or leaves a confirmed release for an older one.
// It also fails if a parent sends a second bundle before the acknowledgement, or a document that the node
// already has.
#pragma once

#include "base/text.h"
#include "base/crypto/crypto.h"
#include "cluster/distribution/distribution.h"
#include "memory_disk.h"

#include <doctest/doctest.h>

#include <random>

namespace neuwerk::distribution {

using namespace std::chrono_literals;

class World;
struct Connection;

struct Setup {
	std::vector<std::string> parents; // none: a control plane
	std::vector<std::string> neighbours = {};
	bool is_relay = false;
	bool knows_key = false;
	std::string version = "1.4.0";
	SkewPolicy skew = SkewPolicy::same_minor;
	std::string node_id = {};                     // empty: its name
	std::optional<std::string> certified_as = {}; // nullopt: its node id
	std::string compiled_for = {};
	bool has_data_ports = false;
};

class Machine final : public Uplink {
public:
	Machine(World &around, std::string called, Setup how)
	    : world(around), name(std::move(called)), setup(std::move(how))
	{
	}

	void start();
	void kill();   // its peers notice at once
	void unplug(); // they notice by their keepalives
	void restart()
	{
		kill();
		start();
	}
	[[nodiscard]] const SubscriberStatus &status() const
	{
		return subscriber->status();
	}
	[[nodiscard]] std::string refusal() const
	{
		return status().report.refusal().code();
	}

	World &world;
	const std::string name; // also its address, and the serial and the key of its certificate
	Setup setup;
	MemoryDisk disk;
	std::optional<Distributor> distributor;
	std::optional<Subscriber> subscriber;
	std::set<std::shared_ptr<Connection>,
		 bool (*)(const std::shared_ptr<Connection> &, const std::shared_ptr<Connection> &)>
		served{is_older};
	std::shared_ptr<Connection> dialled;

	// Faults.
	bool is_plugged = true;
	std::uint64_t unloadable_version = 0;
	std::int64_t clock_error_ms = 0;
	Traffic traffic;
	std::function<void(v1::ControlMessage &)> meddle; // alters incoming messages

	// Recorded behaviour.
	v1::Release enforced;
	int enforce_count = 0;
	bool got_tables = false, is_unconfirmed = false;
	std::vector<Instant> dials;

private:
	static bool is_older(const std::shared_ptr<Connection> &a, const std::shared_ptr<Connection> &b);
	[[nodiscard]] Result<> enforce(const v1::Manifest &manifest, const Content &content);
	void cut(Duration client_notices, Duration server_notices);
	void dial(const std::string &address) override;
	void send(v1::NodeMessage message) override;
	void hang_up() override;
	[[nodiscard]] std::string parent_key() const override;
	[[nodiscard]] bool is_congested() const override
	{
		return false;
	}
};

class World {
public:
	static constexpr Duration tick_period = 100ms;

	explicit World(std::uint32_t seed = 1) : random(seed) {}

	Machine &add(const std::string &name, Setup setup = {}); // and starts it
	void add_many(int count, const Setup &setup);            // "dp0", "dp1", …
	Machine &operator[](const std::string &name)
	{
		return machines.at(name);
	}

	// Publishes the next version from every control plane. An empty `document` generates a new one.
	Bundle publish(const Audience &audience = {}, std::string document = {});
	void confirm();
	void update_control_planes(); // of `offer` and `welcome`

	void after(Duration delay, std::function<void()> event);
	void run(Duration time);
	// Returns whether the condition becomes true within `limit`.
	[[nodiscard]] bool within(Duration limit, const std::function<bool()> &holds);
	[[nodiscard]] bool converges(Duration limit); // every data plane that runs enforces `release`

	[[nodiscard]] v1::Fleet fleet() const; // as the control planes see it together
	[[nodiscard]] v1::FleetNode listed(const std::string &node_id) const;
	[[nodiscard]] std::int64_t now_ms() const;

	std::mt19937 random;
	ManualClock clock;
	crypto::SigningKey key = crypto::generate_signing_key();
	DistributorLimits limits;
	v1::Release release;
	Duration confirm_within{}; // for publish(); 0: it needs no confirmation
	std::uint64_t confirmed_version = 0;
	Offer offer;
	v1::Welcome welcome;
	std::map<std::uint64_t, std::string> documents; // by hash
	std::map<std::string, Machine> machines;
	std::uint64_t connection_count = 0;

private:
	std::multimap<Instant, std::function<void()>> events_;
	Instant tick_due_;
};

} // namespace neuwerk::distribution
