// Implements the event queue, the network and the machines of the simulator.
#include "world.h"

#include "base/text.h"

#include <openssl/evp.h>

#include <algorithm>

namespace neuwerk::fabric {

namespace {

constexpr std::uint32_t first_address = 0x0a000001;
constexpr std::int64_t first_wall_ms = 1'800'000'000'000;
constexpr std::size_t seed_count = 3;
constexpr std::size_t ip_and_udp_bytes = 28;

Endpoint endpoint_of(std::size_t index)
{
	return {ipv4(first_address + static_cast<std::uint32_t>(index)), 9450};
}

// The key is derived from the seed, because node ids break ties.
NodeKey node_key_of(const std::string &secret)
{
	using namespace std::string_literals;
	const std::string pkcs8_head =
		"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20"s; // RFC 8410 §7
	NodeKey key{std::string(32, '\0'), pkcs8_head + secret};
	EVP_PKEY *pair = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr,
						      reinterpret_cast<const unsigned char *>(secret.data()),
						      secret.size());
	std::size_t count = key.public_key.size();
	EVP_PKEY_get_raw_public_key(pair, reinterpret_cast<unsigned char *>(key.public_key.data()), &count);
	EVP_PKEY_free(pair);
	return key;
}

} // namespace

bool is_soak()
{
#ifdef __SANITIZE_ADDRESS__
	return false; // it would take hours
#else
	return std::getenv("NW_SOAK") != nullptr;
#endif
}

void Machine::start()
{
	kill();
	notice_counts.clear();
	dialled_count = 0;
	events.clear();
	settings.node_key.generation += 1024;
	fabric.emplace(Fabric::start(settings, *this, *this).value());
	world.touch(*this);
}

void Machine::kill()
{
	fabric.reset();
	tick_due = Instant::max();
}

Fabric *Machine::operator->()
{
	world.touch(*this);
	return &fabric.value();
}

std::optional<std::string> Machine::read(const std::string &key) const
{
	const auto value = fabric->get("cache", key);
	return value ? std::optional(*value) : std::nullopt;
}

std::size_t Machine::count(Notice::Kind kind) const
{
	return notice_counts.contains(kind) ? notice_counts.at(kind) : 0;
}

std::uint64_t Machine::refused_frames() const
{
	const Counters counters = status().counters;
	return counters.malformed + counters.foreign + counters.unknown_sender + counters.unauthentic +
	       counters.replayed;
}

Instant Machine::now() const
{
	return world.now;
}

std::int64_t Machine::wall_ms() const
{
	return first_wall_ms + world.now.time_since_epoch() / 1ms + clock_error_ms;
}

std::string Machine::random_bytes(std::size_t count)
{
	std::string bytes(count, '\0');
	std::ranges::generate(bytes, [&] { return static_cast<char>(world.random()); });
	return bytes;
}

void Machine::send(const Route &route, std::string frame)
{
	dialled_count += route.way == TransportKind::stream && !route.connection;
	world.transmit(index, route, std::move(frame));
}

void Machine::on_notice(const Notice &notice)
{
	++notice_counts[notice.kind];
	if (!notice.reason.empty())
		last_reason = notice.reason;
}

void Machine::on_event(const Event &event)
{
	events.push_back(event);
}

bool Machine::may_emit(std::string_view, std::string_view public_key) const
{
	return std::ranges::any_of(world.machines, [&](const Machine &machine) {
		return machine.index < world.first_guest &&
		       machine.settings.node_key.public_key == public_key;
	});
}

World::World(std::size_t count, std::uint64_t seed) : random(seed)
{
	Settings &shared = machines.emplace_back(*this, 0).settings;
	shared = {.fabric = "test",
		  .shared_keys = {std::string(32, 'k')},
		  .endpoint = endpoint_of(0),
		  .release = "1.2.3",
		  .maps = {{.name = "cache"}}};
	shared.node_key = node_key_of(machines[0].random_bytes(32));
	for (std::size_t index = 0; index < std::min(count, seed_count); index++)
		shared.seeds.push_back(endpoint_of(index));
	while (machines.size() < count)
		add();
}

Machine &World::add()
{
	Machine &machine = machines.emplace_back(*this, machines.size());
	machine.settings = machines[0].settings;
	machine.settings.node_key = node_key_of(machine.random_bytes(32));
	machine.settings.endpoint = endpoint_of(machine.index);
	machine.settings.name = text("node-", machine.index);
	return machine;
}

void World::change_all(const std::function<void(Settings &)> &change)
{
	for (Machine &machine : machines)
		change(machine.settings);
}

bool World::form()
{
	for (Machine &machine : machines) {
		machine.start();
		run(Duration(1s) / machines.size());
	}
	return run_until([&] {
		       return is_whole() &&
			      all([](const Machine &each) { return each.status().is_caught_up; });
	       }) != Duration::max();
}

bool World::all(const std::function<bool(const Machine &)> &holds) const
{
	return std::ranges::all_of(machines, [&](const Machine &each) {
		return !each.fabric || each.status().has_stopped || holds(each);
	});
}

bool World::is_whole() const
{
	std::size_t running = 0;
	(void)all([&](const Machine &) { return ++running; });
	return all([&](const Machine &each) { return each.status().up_count == running - 1; });
}

std::size_t World::count(Notice::Kind kind) const
{
	std::size_t sum = 0;
	for (const Machine &machine : machines)
		sum += machine.count(kind);
	return sum;
}

void World::split(std::size_t first_of_other_side)
{
	for (Machine &machine : machines)
		machine.side = machine.index >= first_of_other_side;
}

void World::heal()
{
	split(0);
}

bool World::is_lost()
{
	return static_cast<double>(random() % 1'000'000) < loss * 1e6;
}

void World::transmit(std::size_t from, const Route &route, std::string frame)
{
	if (!route.endpoint.address.is_ipv4())
		return;
	const std::size_t to =
		route.connection ? route.connection - 1 : route.endpoint.address.to_ipv4() - first_address;
	sent_bytes += frame.size() + ip_and_udp_bytes;
	if (frame.size() > (route.way == TransportKind::datagram ? datagram_limit_bytes : frame_limit_bytes))
		throw std::length_error(text("a frame of ", frame.size(), " bytes"));
	if (to >= machines.size() || machines[from].side != machines[to].side ||
	    (filter && filter(from, to, route.way, frame)))
		return;
	Duration delay = 300us + random() % 400 * 1us;
	if (route.way == TransportKind::datagram && (is_lost() || !machines[to].settings.uses_datagrams))
		return;
	if (route.way == TransportKind::stream) {
		for (Duration repetition = 200ms; is_lost() && repetition < 5s; repetition *= 2)
			delay += repetition;
		Instant &last = last_on_stream_[{from, to}];
		last = std::max(last, now + delay + std::ssize(frame) * 8ns); // 1 Gbit/s
		delay = last - now;
	}
	inject(from, to, route.way, std::move(frame), delay);
}

void World::inject(std::size_t from, std::size_t to, TransportKind way, std::string frame, Duration delay)
{
	steps_.emplace(now + delay, Step{to, from, way, std::move(frame)});
}

void World::touch(Machine &machine)
{
	touched_.push_back(&machine);
}

void World::perform(Instant due, Step step)
{
	Machine &machine = machines[step.to];
	const bool is_tick = step.frame.empty();
	if (is_tick && due != machine.tick_due)
		return;
	if (now < machine.paused_until) { // the worst order: it wakes with its timers, and then reads
		if (is_tick)
			machine.tick_due = machine.paused_until;
		steps_.emplace(machine.paused_until + (is_tick ? 0us : 1us), std::move(step));
		return;
	}
	const Route from{endpoint_of(step.from), step.way,
			 step.way == TransportKind::stream ? step.from + 1 : 0};
	if (is_tick) {
		machine.tick_due = Instant::max();
		machine->tick();
	} else if (machine.fabric) {
		machine->receive(from, step.frame);
	} else if (machine.impostor) {
		machine.impostor(from, step.frame);
	}
}

void World::run(Duration time)
{
	for (const Instant end = now + time;;) {
		for (Machine *machine : touched_) {
			const Instant due =
				machine->fabric ? std::max(now, machine->fabric->deadline()) : Instant::max();
			if (due < machine->tick_due)
				steps_.emplace(machine->tick_due = due,
					       Step{machine->index, 0, TransportKind::datagram, {}});
		}
		touched_.clear();
		if (steps_.empty() || steps_.begin()->first > end) {
			now = end;
			return;
		}
		auto next = steps_.extract(steps_.begin());
		now = next.key();
		perform(now, std::move(next.mapped()));
	}
}

Duration World::run_until(const std::function<bool()> &holds, Duration limit)
{
	const Instant begin = now;
	for (; !holds(); run(10ms))
		if (now - begin >= limit)
			return Duration::max();
	return now - begin;
}

} // namespace neuwerk::fabric
