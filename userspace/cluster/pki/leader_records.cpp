// Implements LeaderRecords on state::Store.
#include "cluster/pki/leader_records.h"

namespace neuwerk::cluster {

namespace {

class StoreRecords final : public LeaderRecords {
public:
	explicit StoreRecords(state::Store &store) : store_(store) {}

	[[nodiscard]] Result<std::optional<state::Record>> get(std::string_view key) override
	{
		return store_.get(key);
	}
	[[nodiscard]] Result<std::vector<state::Record>> list(std::string_view prefix) override
	{
		return store_.list(prefix);
	}
	[[nodiscard]] Result<> write(state::Write write) override
	{
		NW_TRY(store_.write(std::move(write)));
		return {};
	}

private:
	state::Store &store_;
};

} // namespace

std::shared_ptr<LeaderRecords> leader_records_of(state::Store &store)
{
	return std::make_shared<StoreRecords>(store);
}

} // namespace neuwerk::cluster
