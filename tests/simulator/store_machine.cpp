// A Store whose engine is the simulated node.
#include "simulator/store_machine.h"

#include "base/text.h"
#include "store/state/command.h"

#include <cstdint>
#include <cstdlib>
#include <utility>
#include <algorithm>

namespace neuwerk::simulator {

using Kind = Operation::Kind;

namespace {

constexpr int wal_pages_idle = 12, wal_pages_max = 40; // small, so that checkpoints come often

std::string register_key(std::string_view key)
{
	return text("register/", key);
}

std::string held(std::string_view key, Value value)
{
	return text("holds/", key, '/', value);
}

std::string receipt_key(std::string_view id)
{
	return text("receipt/", id);
}

constexpr std::string_view refused = "refused";
constexpr char client_mark = '?'; // no command of the Store begins so

struct ClientCommand {
	Request request;
	std::int64_t time_ms;
};

// nullopt: the entry is the appliance's, or the engine's.
std::optional<ClientCommand> client_command(const consensus::Entry &entry)
{
	if (!entry.command.starts_with(client_mark))
		return std::nullopt;
	const std::size_t space = entry.command.find(' ');
	return ClientCommand{decode(entry.command.substr(space + 1)).value(),
			     std::stoll(std::string(entry.command.substr(1, space)))};
}

bool is_swap(const consensus::Entry &entry)
{
	const auto command = client_command(entry);
	return command && command->request.kind == Kind::compare_and_swap;
}

std::vector<state::Operation> operations_of(const Request &request)
{
	std::vector<state::Operation> operations;
	if (request.kind == Kind::compare_and_swap)
		operations.push_back(request.expected == absent
					     ? state::require(register_key(request.key), 0)
					     : state::require(held(request.key, request.expected), 1));
	operations.push_back(state::collect(text("holds/", request.key, '/'), INT64_MAX));
	if (request.kind == Kind::erase) {
		operations.push_back(state::erase(register_key(request.key)));
	} else {
		operations.push_back(state::put(register_key(request.key), std::to_string(request.value)));
		operations.push_back(state::put(held(request.key, request.value), ""));
	}
	return operations;
}

} // namespace

// The driver belongs to the simulated node: only writes pass here.
class StoreMachine::Engine final : public consensus::ConsensusEngine {
public:
	explicit Engine(StoreMachine &machine) : machine_(machine) {}

	void propose(std::string command, consensus::Done done) override
	{
		machine_.surroundings_.propose(std::move(command), std::move(done));
	}
	Result<consensus::Index> read_barrier() override
	{
		return nobody();
	}
	Result<> make_durable() override
	{
		auto durable = machine_.records_->make_durable();
		if (!durable)
			machine_.failure_ = durable.error();
		return durable;
	}
	consensus::Status status() const override
	{
		return {};
	}
	Result<> change_members(std::vector<consensus::MemberChange>) override
	{
		return nobody();
	}
	Result<> transfer_leadership(consensus::NodeId) override
	{
		return nobody();
	}
	void receive(consensus::Message, std::string) override {}
	void report_unreachable(consensus::NodeId) override {}
	void report_snapshot(consensus::NodeId, bool) override {}
	std::optional<std::string> image_path(const std::string &) const override
	{
		return std::nullopt;
	}
	void stop() override {}

private:
	static std::unexpected<Error> nobody()
	{
		return fail(ErrorKind::unavailable, "the simulated node is asked directly");
	}

	StoreMachine &machine_;
};

Result<std::unique_ptr<StoreMachine>> StoreMachine::open(powerloss::PowerDisk &disk,
							 Surroundings surroundings)
{
	std::unique_ptr<StoreMachine> machine(new StoreMachine(std::move(surroundings)));
	state::Options options{.directory = "", .vfs = disk.vfs(), .now_ms = machine->surroundings_.now_ms};
	options.limits.wal_pages_idle = wal_pages_idle;
	options.limits.wal_pages_max = wal_pages_max;
	options.open_engine = [&machine](const consensus::Options &engine, consensus::StateMachine &records)
		-> Result<std::unique_ptr<consensus::ConsensusEngine>> {
		machine->records_ = &records;
		machine->fresh_ = engine.fresh;
		return std::make_unique<Engine>(*machine);
	};
	auto store = state::Store::open(options);
	if (!store)
		return std::unexpected(store.error());
	machine->store_ = std::move(*store);
	return machine;
}

std::string StoreMachine::command(const Request &request) const
{
	return text(client_mark, surroundings_.now_ms(), ' ', encode(request));
}

// A swap that is refused leaves a receipt, too: a copy of it that comes late must not succeed.
Result<std::string> StoreMachine::write_of(const Request &request, std::int64_t time_ms)
{
	const auto found = request.kind == Kind::compare_and_swap ? get(request.key) : request.expected;
	if (!found)
		return std::unexpected(found.error());
	const bool is_refused = *found != request.expected;
	auto operations = is_refused ? std::vector<state::Operation>() : operations_of(request);
	operations.push_back(state::require(receipt_key(request.id), 0));
	operations.push_back(state::put(receipt_key(request.id), std::string(is_refused ? refused : "")));
	return state::encode({std::move(operations), "client"}, time_ms, state::first_command_version);
}

// Only the first of them may be a swap.
Result<std::vector<Result<consensus::Index>>>
StoreMachine::apply_together(std::vector<consensus::Entry> entries)
{
	std::vector<std::string> writes(entries.size()), ids(entries.size());
	for (std::size_t i = 0; i < entries.size(); i++)
		if (const auto command = client_command(entries[i])) {
			auto write = write_of(command->request, command->time_ms);
			if (!write)
				return std::unexpected(write.error());
			entries[i].command = writes[i] = std::move(*write);
			ids[i] = command->request.id;
		}
	auto outcomes = records_->apply(entries);
	for (std::size_t i = 0; outcomes && i < entries.size(); i++) {
		if (ids[i].empty())
			continue;
		const auto receipt = store_->get(receipt_key(ids[i]));
		if (!receipt)
			return std::unexpected(receipt.error());
		if (*receipt && (*receipt)->value == refused)
			(*outcomes)[i] = fail(ErrorKind::conflict, "the register holds something else");
		else if (*receipt)
			(*outcomes)[i] = (*receipt)->changed_index;
	}
	return outcomes;
}

Result<std::vector<Result<consensus::Index>>> StoreMachine::apply(std::span<const consensus::Entry> entries)
{
	std::vector<Result<consensus::Index>> outcomes;
	for (auto first = entries.begin(); first != entries.end();) {
		const auto end = std::find_if(first + 1, entries.end(), is_swap);
		auto some = apply_together({first, end});
		if (!some)
			return some;
		outcomes.insert(outcomes.end(), some->begin(), some->end());
		first = end;
	}
	return outcomes;
}

Result<Value> StoreMachine::get(std::string_view key)
{
	const auto record = store_->get(register_key(key));
	if (!record)
		return std::unexpected(record.error());
	return *record ? std::strtoull((*record)->value.c_str(), nullptr, 10) : absent;
}

Result<std::optional<consensus::Index>> StoreMachine::find_request(std::string_view id)
{
	const auto receipt = store_->get(receipt_key(id));
	if (!receipt)
		return std::unexpected(receipt.error());
	return *receipt ? std::optional((*receipt)->changed_index) : std::nullopt;
}

Result<std::string> StoreMachine::contents()
{
	const auto records = store_->list("");
	if (!records)
		return std::unexpected(records.error());
	std::string out = text("digest ", store_->digest(), '\n');
	for (const state::Record &record : *records)
		out += text(record.key, " = ", record.value, ", revision ", record.revision, " by entry ",
			    record.changed_index, " at ", record.changed_ms, '\n');
	return out;
}

} // namespace neuwerk::simulator
