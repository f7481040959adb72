// Front door of dataplane/ for the controller: the pinned maps and programs of one appliance.
//
//   open ──► maps created or reused under bpffs ──► program loaded and attached per port (pinned link)
//   configure ──► the `config` map          prepare ──► the inactive half          flip ──► one word
//
// neuwerkd is the only owner. Everything stays in force when the process ends: links and maps are pinned.
#pragma once

#include "abi/config.h"
#include "abi/denial.h"
#include "abi/event.h"
#include "abi/flow.h"
#include "abi/ipv6.h"
#include "abi/nat.h"
#include "abi/policy.h"
#include "abi/verdict.h"
#include "base/result.h"
#include "dataplane/host_services.h"
#include "dataplane/shared_memory.h"
#include "policy/model/packet.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace neuwerk::policy {
class CompiledPolicy;
}

namespace neuwerk::dataplane {

// Where native mode is impossible, `native` falls back to generic mode too. Unlike `automatic`, it lowers a
// jumbo MTU to avoid that, and the fallback is a warning.
enum class PortMode : std::uint8_t { automatic, native, generic };

// As config.yaml spells it.
[[nodiscard]] constexpr const char *mode_name(PortMode mode)
{
	if (mode == PortMode::automatic)
		return "auto";
	return mode == PortMode::generic ? "generic" : "native";
}

struct PortSpec {
	std::string interface; // name in this network namespace
	nw_side side;
	PortMode mode = PortMode::native;
	bool zero_copy = false;
};

// One setting of a network interface; dataplane/nic reads and writes it.
struct NicSetting {
	std::string interface;
	std::string name;  // "mtu", "channels", or the kernel's name of an offload
	std::string value; // "1500"; "0 0 4" for rx, tx and combined; "on" or "off"

	bool operator==(const NicSetting &) const = default;
};

// Sizes are fixed while the maps are pinned; a change takes `uninstall` (or a reboot).
struct Sizes {
	std::uint32_t flow_lines = 1u << 20;       // power of two; 64 bytes each, two per flow
	std::uint32_t policy_nodes = 1u << 17;     // per half, 128 bytes each
	std::uint32_t policy_decisions = 1u << 17; // per half, 16 bytes each
	std::uint32_t flow_lines_max = 0;          // that the table may grow to; this one may change
};

struct CorridorSpec {
	std::string bpffs;           // directory on a bpf file system, for example /sys/fs/bpf/neuwerk
	std::vector<PortSpec> ports; // 1 to NW_PORT_LIMIT
	Sizes sizes;
	bool forwards_ipv6 = false;
	// Receives the old value before a setting is changed.
	std::function<void(const NicSetting &)> remember = [](const NicSetting &) {};
	// The programs lack the short path. A first start in generic mode loads them in the background.
	bool starts_quickly = false;
};

// What neuwerkd knows about the surroundings; the rest of nw_config follows from ports and sizes.
struct Settings {
	nw_snat_mode snat_mode = NW_SNAT_AUTO;
	std::vector<Address> own_addresses; // on the data ports, of both families, SNAT addresses included
	std::vector<Address> external;      // empty with NW_SNAT_AUTO: nothing leaves
	std::vector<HostService> host_services;
	nw_timeouts timeouts{};
	std::uint32_t misses_per_second = 100'000; // per CPU
	std::uint32_t miss_burst = 1'024;          // an XSK ring holds 2048 frames
	std::uint32_t events_per_second = 1'000;   // per CPU
	nw_nat_config nat{};
	std::array<std::uint8_t, NW_PORT_LIMIT>
		foreign_externals{};            // as in nw_port, by position in `external`
	std::uint8_t externals_by_next_hop = 0; // as in nw_config, by position in `external`
	std::array<bool, NW_PORT_LIMIT> is_untranslated{};
	std::vector<Network> exempt = {}; // at most NW_EXEMPT_LIMIT
};

using VerdictCounts = std::array<nw_verdict_count, NW_VERDICT_COUNT>;

struct Explanation {
	nw_verdict verdict; // of a first packet; an existing flow is not looked at
	std::uint32_t generation;
	nw_decision decision; // zeroed unless decided
	bool decided;         // false: the packet ended before policy was asked
};

// What became of the data ports.
struct PortsState {
	bool is_new = false;     // one is another device or has another mode, so the poller needs new sockets
	std::string fault;       // what is wrong and cannot be fixed; empty: nothing
	bool is_generic = false; // the mode of all ports
	std::string mode_reason = {};
	bool lacks_only_interfaces = false; // `fault` names nothing else
};

// Of an address, the longest network that holds it decides.
struct Block {
	Network network;
	std::int64_t remaining_ms; // 0: exempt from the blocks around it
};

class PortTap;

// What neuwerkd needs of the datapath. Tests and nodes without data ports implement it without BPF.
class Enforcer {
public:
	virtual ~Enforcer() = default;

	// Compares every port with what it should be: offloads, queues, program, index, MAC and MTU.
	// What differs is mended, so that a port that was deleted and made anew serves again, and a program
	// that somebody detached is back. Changes nothing where nothing differs.
	[[nodiscard]] virtual PortsState reconcile_ports() = 0;
	[[nodiscard]] virtual PortsState ports_state() const = 0; // the result of the last reconcile_ports()
	// Returns false while the programs load in the background. See CorridorSpec::starts_quickly.
	[[nodiscard]] virtual Result<bool> attach_loaded_programs()
	{
		return true;
	}

	[[nodiscard]] virtual Result<> configure(const Settings &settings) = 0;

	// Waits until no packet still reads the half that `generation` selects, and fills it. Must be one
	// more than generation(); packets notice nothing, and a later prepare overwrites it. Fails with
	// resource_exhausted when the policy does not fit.
	[[nodiscard]] virtual Result<> prepare(const policy::CompiledPolicy &policy,
					       std::uint32_t generation) = 0;
	// The prepared generation decides from the next packet on. Fails with conflict when another one, or
	// none, was prepared.
	[[nodiscard]] virtual Result<> flip(std::uint32_t generation) = 0;
	[[nodiscard]] virtual std::uint32_t generation() const = 0; // 0: none published

	// Call it after the address set of the blocks has received this content. It switches the pipeline's
	// check of that set on or off, and copies the IPv4 blocks to the map `blocks`. Call it from one
	// thread.
	[[nodiscard]] virtual Result<> set_blocks(std::span<const Block> blocks) = 0;

	// Call it several times a second: the flow table gets the room that the poller asks for.
	virtual void tend_flow_table() {}

	[[nodiscard]] virtual SharedMemory shared_memory() const // valid as long as this object
	{
		return {};
	}

	// Captures packets. It is null on a node without data ports, and valid as long as this object.
	[[nodiscard]] virtual PortTap *tap()
	{
		return nullptr;
	}

	// By the dry-run load of the same program on the same policy maps; moves no counter.
	// The packet arrives on the first port that is not outside.
	[[nodiscard]] virtual Result<Explanation> explain(const model::Packet &question) = 0;
	// The packet arrives on the port with this index.
	[[nodiscard]] virtual Result<Explanation> explain_on(std::uint32_t, const model::Packet &question)
	{
		return explain(question);
	}

	[[nodiscard]] virtual VerdictCounts xdp_verdicts() const = 0;
	[[nodiscard]] virtual VerdictCounts poller_verdicts() const = 0;
	[[nodiscard]] virtual std::uint64_t live_flow_lines() const = 0; // scans the table

	// Hands over each key of abi/denial.h with the packets that were counted since the call before, also
	// when another process made that; returns how many packets had no line of their own. From one thread,
	// which need not be the one that publishes.
	using TakeDenial = std::function<void(const nw_denial &line, std::uint32_t packet_count)>;
	[[nodiscard]] virtual std::uint64_t drain_denials(const TakeDenial &take) const = 0;
};

class Corridor final : public Enforcer {
public:
	// Prepares the ports, chooses their mode and attaches the programs. Fails with a message that names
	// every port that cannot be served, or the missing privilege, or pinned maps of another size. Those
	// of another version are replaced. A first open that fails leaves nothing attached or pinned. An
	// interface that is missing is no fault: reconcile_ports() takes it when it is there.
	[[nodiscard]] static Result<Corridor> open(const CorridorSpec &spec);

	PortsState reconcile_ports() override;
	PortsState ports_state() const override;
	Result<bool> attach_loaded_programs() override;
	Result<> configure(const Settings &settings) override;
	Result<> prepare(const policy::CompiledPolicy &policy, std::uint32_t generation) override;
	Result<> flip(std::uint32_t generation) override;
	std::uint32_t generation() const override;
	Result<> set_blocks(std::span<const Block> blocks) override;
	SharedMemory shared_memory() const override;
	Result<Explanation> explain(const model::Packet &question) override;
	VerdictCounts xdp_verdicts() const override;
	VerdictCounts poller_verdicts() const override;
	std::uint64_t live_flow_lines() const override;
	std::uint64_t drain_denials(const TakeDenial &take) const override;
	Result<Explanation> explain_on(std::uint32_t port, const model::Packet &question) override;
	void tend_flow_table() override;
	PortTap *tap() override;

	// Calls prepare() and then flip().
	[[nodiscard]] Result<> publish(const policy::CompiledPolicy &policy, std::uint32_t generation);
	[[nodiscard]] Result<Explanation> explain_frame(std::span<const std::byte> frame,
							std::optional<std::uint32_t> port = {});

	// Detaches the links and removes our pins of this directory; the only thing that does. Touches
	// nothing outside a bpf file system, and no pin of anybody else.
	[[nodiscard]] static Result<> uninstall(const std::string &bpffs);

	Corridor(Corridor &&) noexcept;
	Corridor &operator=(Corridor &&) noexcept;
	~Corridor() override;

private:
	struct State;
	explicit Corridor(std::unique_ptr<State> state);
	std::unique_ptr<State> state_;
};

} // namespace neuwerk::dataplane
