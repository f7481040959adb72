// Implements the machines and the clock of the simulator.
#include "world.h"

namespace neuwerk::distribution {

void Machine::start()
{
	if (setup.parents.empty() || setup.is_relay)
		distributor.emplace(world.clock, AdmissionRules{setup.version, setup.skew}, world.limits);
	if (setup.parents.empty())
		return world.update_control_planes();
	v1::NodeFacts node;
	node.set_node_id(setup.node_id);
	node.set_version(setup.version);
	node.set_instance_id(text(world.random()));
	node.set_heartbeat_ms(10'000);
	node.set_compiled_for(setup.compiled_for);
	node.set_hostname(name);
	node.set_has_data_ports(setup.has_data_ports);
	enforced.Clear();
	subscriber.emplace(Subscriber::Dependencies{
		.node = node,
		.dial = {.parents = [this] { return setup.parents; },
			 .neighbours = setup.neighbours,
			 .seed = static_cast<std::uint32_t>(world.random())},
		.keeper = {{disk, "/cache"}, setup.knows_key ? world.key.public_key : ""},
		.uplink = *this,
		.clock = world.clock,
		.now_ms = [this] { return world.now_ms() + clock_error_ms; },
		.enforce = std::bind_front(&Machine::enforce, this),
		.vitals = [this] { return Vitals{.traffic = traffic}; },
		.relay = distributor ? &*distributor : nullptr});
}

Result<> Machine::enforce(const v1::Manifest &manifest, const Content &content)
{
	if (manifest.has_release() && manifest.release().version() == unloadable_version)
		return fail(ErrorKind::invalid_argument, "the policy does not fit");
	if (world.documents[manifest.release().hash()] != content.document ||
	    (!content.compiled.empty() && content.compiled != "tables of " + content.document))
		FAIL_CHECK(name, " enforces what nobody published");
	if (!std::exchange(is_unconfirmed, manifest.confirm_by_ms() != 0) &&
	    order(manifest.release(), enforced) <= 0)
		FAIL_CHECK(name, " goes from version ", enforced.version(), " to ",
			   manifest.release().version());
	enforced = manifest.release();
	enforce_count++;
	got_tables = !content.compiled.empty();
	return {};
}

Machine &World::add(const std::string &name, Setup setup)
{
	if (setup.node_id.empty())
		setup.node_id = name;
	Machine &machine = machines.try_emplace(name, *this, name, std::move(setup)).first->second;
	machine.start();
	return machine;
}

void World::add_many(int count, const Setup &setup)
{
	for (int number = 0; number < count; number++)
		add(text("dp", number), setup);
}

Bundle World::publish(const Audience &audience, std::string document)
{
	if (document.empty())
		document = text("policy ", documents.size(), '\n');
	release.set_version(release.version() + 1);
	release.set_created_ms(now_ms());
	v1::Manifest manifest;
	*manifest.mutable_release() = release;
	manifest.set_valid_until_ms(now_ms() + in_ms(30 * 24h));
	manifest.set_compiled_for("usual networks");
	if (audience.percent < 100)
		manifest.set_stable_hash(release.hash());
	if (confirm_within != Duration::zero()) {
		manifest.set_confirm_by_ms(now_ms() + in_ms(confirm_within));
		manifest.set_confirmed_version(confirmed_version);
	}
	Bundle bundle = sign_bundle(manifest, {document, "tables of " + document}, key.private_pkcs8).value();
	release = bundle.manifest.release();
	documents[release.hash()] = document;
	offer = {std::make_shared<const Payload>(bundle), audience, offer.newest};
	update_control_planes();
	return bundle;
}

void World::confirm()
{
	v1::Manifest manifest = offer.newest->manifest();
	manifest.clear_confirm_by_ms();
	confirmed_version = release.version();
	offer.newest = std::make_shared<const Payload>(
		sign_bundle(manifest, {documents[release.hash()], ""}, key.private_pkcs8).value());
	update_control_planes();
}

void World::update_control_planes()
{
	welcome.set_signing_key(key.public_key);
	for (auto &[name, machine] : machines)
		if (machine.distributor && machine.setup.parents.empty()) {
			machine.distributor->welcome_with(welcome);
			machine.distributor->offer(offer);
		}
}

void World::after(Duration delay, std::function<void()> event)
{
	events_.emplace(clock.now() + delay, std::move(event));
}

void World::run(Duration time)
{
	const Instant end = clock.now() + time;
	for (;;) {
		const bool is_event = !events_.empty() && events_.begin()->first < tick_due_;
		const Instant next = is_event ? events_.begin()->first : tick_due_;
		clock.advance(std::min(next, end) - clock.now());
		if (next > end)
			return;
		if (is_event) {
			events_.extract(events_.begin()).mapped()();
			continue;
		}
		tick_due_ += tick_period;
		for (auto &[name, machine] : machines) {
			if (machine.subscriber)
				machine.subscriber->tick();
			if (machine.distributor)
				machine.distributor->tick();
		}
	}
}

bool World::within(Duration limit, const std::function<bool()> &holds)
{
	for (const Instant end = clock.now() + limit; !holds(); run(tick_period))
		if (clock.now() >= end)
			return false;
	return true;
}

bool World::converges(Duration limit)
{
	return within(limit, [this] {
		return std::ranges::all_of(machines, [this](const auto &entry) {
			return !entry.second.subscriber || order(entry.second.enforced, release) == 0;
		});
	});
}

v1::Fleet World::fleet() const
{
	v1::Fleet all;
	for (const auto &[name, machine] : machines)
		if (machine.distributor && machine.setup.parents.empty())
			all.MergeFrom(machine.distributor->fleet());
	keep_latest(all);
	return all;
}

v1::FleetNode World::listed(const std::string &node_id) const
{
	const v1::Fleet all = fleet();
	for (const v1::FleetNode &node : all.nodes())
		if (node.node().node_id() == node_id)
			return node;
	FAIL("no control plane lists ", node_id);
	return {};
}

std::int64_t World::now_ms() const
{
	return 1'800'000'000'000 + in_ms(clock.now().time_since_epoch());
}

} // namespace neuwerk::distribution
