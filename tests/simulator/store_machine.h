// The Store of an appliance as the state machine of a simulated node: the real records, on a disk that fails.
//
//   register/K    the value of register K, as decimal text; absent: no record
//   holds/K/V     there while K holds V: what a swap requires (revisions begin anew with a key)
//   receipt/ID    what became of a request: a repetition requires in vain that there is none
#pragma once

#include "powerloss/power_disk.h"
#include "simulator/machine.h"
#include "store/state/state.h"

#include <functional>
#include <memory>

namespace neuwerk::simulator {

class StoreMachine final : public Machine {
public:
	struct Surroundings {
		std::function<std::int64_t()> now_ms; // Unix time
		// What a write of this node becomes; answers once, before or after it returns.
		std::function<void(std::string command, consensus::Done done)> propose;
	};
	[[nodiscard]] static Result<std::unique_ptr<StoreMachine>> open(powerloss::PowerDisk &disk,
									Surroundings surroundings);

	[[nodiscard]] state::Store &store()
	{
		return *store_;
	}

	// Of the disk, while an order asked for something: the process must end.
	[[nodiscard]] const std::optional<Error> &failure() const
	{
		return failure_;
	}

	[[nodiscard]] bool fresh() const override
	{
		return fresh_;
	}
	[[nodiscard]] std::string command(const Request &request) const override;
	[[nodiscard]] Result<Value> get(std::string_view key) override;
	[[nodiscard]] Result<std::optional<consensus::Index>> find_request(std::string_view id) override;
	[[nodiscard]] Result<std::string> contents() override;
	[[nodiscard]] std::optional<std::uint64_t> digest() const override
	{
		return store_->digest();
	}

	[[nodiscard]] consensus::Index applied_index() const override
	{
		return records_->applied_index();
	}
	[[nodiscard]] consensus::Term applied_term() const override
	{
		return records_->applied_term();
	}
	[[nodiscard]] const consensus::Configuration &configuration() const override
	{
		return records_->configuration();
	}
	[[nodiscard]] Result<std::vector<Result<consensus::Index>>>
	apply(std::span<const consensus::Entry> entries) override;
	[[nodiscard]] Result<> make_durable() override
	{
		return records_->make_durable();
	}
	[[nodiscard]] Result<> bootstrap(const consensus::Configuration &configuration) override
	{
		return records_->bootstrap(configuration);
	}
	[[nodiscard]] Result<consensus::Image> make_image(const std::string &path) override
	{
		return records_->make_image(path);
	}
	[[nodiscard]] Result<consensus::Image> examine(const std::string &image_path) const override
	{
		return records_->examine(image_path);
	}
	[[nodiscard]] Result<> install(const std::string &image_path) override
	{
		return records_->install(image_path);
	}
	[[nodiscard]] Result<> tidy_up(bool idle) override
	{
		return records_->tidy_up(idle);
	}

private:
	class Engine;
	explicit StoreMachine(Surroundings surroundings) : surroundings_(std::move(surroundings)) {}

	[[nodiscard]] Result<std::string> write_of(const Request &request, std::int64_t time_ms);
	[[nodiscard]] Result<std::vector<Result<consensus::Index>>>
	apply_together(std::vector<consensus::Entry> entries);

	Surroundings surroundings_;
	consensus::StateMachine *records_ = nullptr; // the store's
	bool fresh_ = false;
	std::optional<Error> failure_;
	std::unique_ptr<state::Store> store_;
};

} // namespace neuwerk::simulator
