// Serves backups of the store and the active blocks, and imports the blocks after a restore.
#pragma once

#include "controller/component/context.h"
#include "controller/recovery/backup.h"
#include "controller/modes/fabric/restrictions.h"

namespace neuwerk::daemon {

class Blocklist;
class ClusterNode;
class FabricNode;

class BackupComponent final : public Component {
public:
	using Dependencies = Needs<ClusterNode, FabricNode, Blocklist>;

	BackupComponent(Context &context, ClusterNode &cluster, FabricNode &fabric, Blocklist &blocklist);

	Result<> start(Phase phase) override;
	void add_routes(std::vector<api::Route> &routes, api::Services &) override;

private:
	[[nodiscard]] Result<Download> take(bool is_local);
	[[nodiscard]] Result<RootKeyCopies> root_key_copies(const cluster::RootKey &root) const;
	void import_blocks();
	void share_blocks();

	Context &context_;
	ClusterNode &cluster_;
	FabricNode &fabric_;
	Blocklist &blocklist_;
	Backups backups_;
	std::atomic<bool> has_store_ = false;
	std::vector<Restriction> restored_; // until the phase `serve`
};

} // namespace neuwerk::daemon
