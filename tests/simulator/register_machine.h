// A state machine of registers in an SQLite file of its own: what the simulated clusters replicate.
//
// It keeps the promises of consensus::StateMachine with the means of the real one (userspace/state): one
// transaction holds the changes, the outcome of every request and the applied index with its configuration.
#pragma once

#include "powerloss/power_disk.h"
#include "simulator/machine.h"
#include "base/storage/storage.h"

#include <memory>

namespace neuwerk::simulator {

class RegisterMachine final : public Machine {
public:
	// "/state.db" of `disk`, which outlives the machine.
	[[nodiscard]] static Result<std::unique_ptr<RegisterMachine>> open(powerloss::PowerDisk &disk);

	[[nodiscard]] bool fresh() const override
	{
		return !driven_;
	}
	[[nodiscard]] consensus::Index applied_index() const override
	{
		return applied_;
	}
	[[nodiscard]] consensus::Term applied_term() const override
	{
		return term_;
	}
	[[nodiscard]] const consensus::Configuration &configuration() const override
	{
		return configuration_;
	}
	[[nodiscard]] Result<std::vector<Result<consensus::Index>>>
	apply(std::span<const consensus::Entry> entries) override;
	[[nodiscard]] Result<> make_durable() override;
	[[nodiscard]] Result<> bootstrap(const consensus::Configuration &configuration) override;
	[[nodiscard]] Result<consensus::Image> make_image(const std::string &path) override;
	[[nodiscard]] Result<consensus::Image> examine(const std::string &image_path) const override;
	[[nodiscard]] Result<> install(const std::string &image_path) override;
	[[nodiscard]] Result<> tidy_up(bool idle) override;

	[[nodiscard]] std::string command(const Request &request) const override
	{
		return encode(request);
	}
	[[nodiscard]] Result<Value> get(std::string_view key) override;
	[[nodiscard]] Result<std::optional<consensus::Index>> find_request(std::string_view id) override;
	[[nodiscard]] Result<std::string> contents() override;

private:
	explicit RegisterMachine(powerloss::PowerDisk &disk) : disk_(disk) {}
	[[nodiscard]] Result<> prepare();
	[[nodiscard]] Result<> load();
	[[nodiscard]] Result<Result<consensus::Index>> apply_entry(const consensus::Entry &entry);
	[[nodiscard]] Result<Result<>> perform(const Request &request);
	[[nodiscard]] Result<> copy_from(storage::Database &image);
	[[nodiscard]] Result<> write_applied();
	[[nodiscard]] Result<> transact(const std::function<Result<>()> &change);

	powerloss::PowerDisk &disk_;
	storage::Database database_;
	storage::Statement put_, erase_, get_, remember_, recall_, applied_row_;
	consensus::Index applied_ = 0;
	consensus::Term term_ = 0;
	consensus::Configuration configuration_;
	bool driven_ = false;
	std::int64_t durable_count_ = 0; // of make_durable()
};

} // namespace neuwerk::simulator
