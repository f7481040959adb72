// Lists everything that neuwerkd can ask its privileged helper to do.
//
// A request names an intention. It never carries a program, a command or a netlink message: the helper takes
// those from its own binary and from root's configuration. daemon/helper checks every argument.
#pragma once

#include "base/delegated_files.h"
#include "base/ip.h"

#include <optional>
#include <variant>
#include <vector>

namespace neuwerk::dataplane {
struct PortsState;
}
namespace neuwerk::daemon {
struct CommandOutput;
}

namespace neuwerk::helper {

// A request without the member type `Reply` has an empty reply.
// clang-format off

// The steps of a start, in their order, and its two other ends.
struct PrepareHost {};
struct CheckLockout {};
struct OpenDatapath {};
struct UndoFirstStart {};
struct Restart {}; // The helper executes itself again, and so never replies.

// Files that the configuration names, and sockets of neuwerkd.
struct OpenedFile { Fd file; int error = 0; };
struct OpenFile { using Reply = OpenedFile; std::string path; FilePurpose purpose{}; };
struct ChangeFile { using Reply = int; FileChange change{}; std::string path, new_path; }; // 0 or errno
struct BindApiSocket { Fd socket; };
struct EnlargeDnsBuffer { Fd socket; bool is_listener = false; };
struct WatchFirewall { Fd socket; };

// BPF maps and programs. No descriptor of a program or a link leaves the helper.
struct OpenPins { using Reply = Fd; }; // the directory
struct OpenRcuSwitch { using Reply = Fd; };
struct ReconcilePorts { using Reply = dataplane::PortsState; };
struct AttachLoadedPrograms { using Reply = bool; };
struct CreateFlowSegment { std::uint32_t number = 0; };
struct OpenSetArray { using Reply = Fd; }; // no descriptor: there is none yet
struct CreateSetArray { using Reply = Fd; std::uint32_t node_count = 0; };
struct DryRunReport { std::uint32_t flow_hash = 0, generation = 0, decision = 0; }; // of nw_handoff
struct DryRun { using Reply = DryRunReport; std::string frame; std::uint32_t port = 0; };
struct CaptureBuffers { Fd control, ring; };
struct StartCapture { using Reply = CaptureBuffers; };
struct StopCapture {};
struct IsCapturing { using Reply = bool; };

// The poller and the proxy.
enum class Program : std::uint8_t { poller, proxy };
struct IdentifyBinary { using Reply = std::string; Program program{}; };
struct IdentifyLibraries { using Reply = std::string; Program program{}; };
struct StartProgram { using Reply = pid_t; Program program{}; std::string tag; };
struct ReapProgram { using Reply = std::optional<std::string>; pid_t pid = 0; };
struct StopProgram { Program program{}; pid_t pid = 0; bool is_forced = false; };
struct StartStandby {};
struct IsStandbyStarting { using Reply = bool; };

// Kernel settings, addresses, routes and neighbours. `port` is a position in dataplane.ports.
struct RepairSettings {};
struct PreparePort { std::uint32_t port = 0; };
struct RemoveAdvertisedRoutes { std::uint32_t port = 0; };
struct RepairRoutingRules {};
struct CloseForwarding {};
enum class NeighbourAction : std::uint8_t { probe, broadcast, announce, keep_resolved, solicit };
struct AskNeighbour { NeighbourAction action{}; std::uint32_t ifindex = 0; Address address; };
struct ChangeAddress { std::uint32_t ifindex = 0; Address address; bool is_wanted = false; };
struct KeepBalancerAddresses {};
struct RoutePublicSource { bool is_wanted = false; };
struct SetUpTunnel {};
struct InstallSteering {};
struct RemoveSteering {};
struct LimitTimeWait {};

// Other programs.
struct KeepDnsRedirect { std::vector<Endpoint> listeners; };
struct RemoveDnsRedirect {};
enum class Command : std::uint8_t { list_firewall, read_journal, check_takeover, claim_takeover };
struct RunCommand { using Reply = daemon::CommandOutput; Command command{}; };

using Request = std::variant<
	PrepareHost, CheckLockout, OpenDatapath, UndoFirstStart, Restart,
	OpenFile, ChangeFile, BindApiSocket, EnlargeDnsBuffer, WatchFirewall,
	OpenPins, OpenRcuSwitch, ReconcilePorts, AttachLoadedPrograms, CreateFlowSegment, OpenSetArray,
	CreateSetArray, DryRun, StartCapture, StopCapture, IsCapturing,
	IdentifyBinary, IdentifyLibraries, StartProgram, ReapProgram, StopProgram, StartStandby, IsStandbyStarting,
	RepairSettings, PreparePort, RemoveAdvertisedRoutes, RepairRoutingRules, CloseForwarding, AskNeighbour,
	ChangeAddress, KeepBalancerAddresses, RoutePublicSource, SetUpTunnel, InstallSteering, RemoveSteering,
	LimitTimeWait, KeepDnsRedirect, RemoveDnsRedirect, RunCommand>;
// clang-format on

template <typename Type>
struct ReplyType : std::type_identity<void> {};
template <typename Type>
	requires requires { typename Type::Reply; }
struct ReplyType<Type> : std::type_identity<typename Type::Reply> {};

template <typename Type>
using ResultOf = Result<typename ReplyType<Type>::type>;

} // namespace neuwerk::helper
