// Blocks addresses temporarily on all nodes of a fabric or a Raft cluster, with the events block.ip and
// unblock.ip.
#pragma once

#include "base/loop_thread.h"
#include "features/blocklist/block_applier.h"
#include "controller/component/component.h"

namespace neuwerk::daemon {

class AddressSets;
class BlockedHosts;
class ClusterNode;
class FabricNode;
class StoredBlocks;
struct ConfigSection;
struct Context;
struct EmittedEvent;
struct EventRequest;

// FabricNode loads the saved blocks in the phase `restore`, and the applier enforces them at once.
class Blocklist final : public Component {
public:
	using Dependencies = Needs<AddressSets, ClusterNode, FabricNode>;
	static const ConfigSection config_section;

	Blocklist(Context &context, AddressSets &sets, ClusterNode &cluster, FabricNode &fabric);
	~Blocklist() override;

	Result<> start(Phase phase) override;
	void stop() override;
	void add_routes(std::vector<api::Route> &routes, api::Services &services) override;
	void add_metrics(MetricsPage &page) const override;
	void add_support_files(std::vector<SupportFile> &files) override;

	// The longest network that contains an address decides.
	struct Entry {
		Network network;
		Instant until; // zero for an exemption
	};
	using Listener = std::function<void(std::span<const Entry>)>;

	// Safe from every thread.
	// The one listener gets the blocks now if they are known, and again whenever XDP gets them.
	void on_change(Listener listener);
	[[nodiscard]] std::vector<Restriction> active_blocks() const;
	[[nodiscard]] std::vector<Exemption> exemptions() const;
	// Returns the block that covers an address as another address of its host.
	[[nodiscard]] std::optional<Restriction> block_of_host(const Address &address) const;

private:
	[[nodiscard]] Result<> check_block(const EventRequest &request, EmittedEvent &event) const;
	[[nodiscard]] Result<> check_unblock(const EventRequest &request, EmittedEvent &event) const;
	[[nodiscard]] Result<> check_host(const Address &address, const EventRequest &request,
					  EmittedEvent &event) const;
	void share_with_cluster(EmittedEvent &event);
	void follow_hosts(const std::stop_token &stop);
	[[nodiscard]] Result<> enforce(std::span<const dataplane::Block> table);

	Context &context_;
	AddressSets &sets_;
	ClusterNode &cluster_;
	FabricNode &fabric_;
	std::mutex listener_mutex_; // for the next two members
	Listener listener_;
	std::optional<std::vector<Entry>> enforced_;
	const std::unique_ptr<BlockedHosts> hosts_;
	BlockApplier applier_;
	std::unique_ptr<StoredBlocks> stored_; // in a Raft cluster, from the phase `connect` on
	LoopThread writer_;
	std::jthread follower_; // last: it uses the other members
};

} // namespace neuwerk::daemon
