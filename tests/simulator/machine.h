// What a simulated cluster replicates: registers, whatever keeps them. This is where the simulators differ.
#pragma once

#include "store/consensus/consensus.h"
#include "simulator/history.h"

#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::simulator {

// What a client asks for, once per id however often it is proposed.
struct Request {
	std::string id;
	Operation::Kind kind = Operation::Kind::put; // not read
	std::string key;
	Value value = absent, expected = absent;

	bool operator==(const Request &) const = default;
};
// "c1.7 put k2 15 0": words, one space between.
[[nodiscard]] std::string encode(const Request &request);
[[nodiscard]] Result<Request> decode(std::string_view command);

class Machine : public consensus::StateMachine {
public:
	// No log has driven the machine yet.
	[[nodiscard]] virtual bool fresh() const = 0;
	// As the log carries it. A swap that does not find what it expects is a conflict.
	[[nodiscard]] virtual std::string command(const Request &request) const = 0;
	[[nodiscard]] virtual Result<Value> get(std::string_view key) = 0;
	// Under which index the request took effect or was refused; nullopt: never heard of it.
	[[nodiscard]] virtual Result<std::optional<consensus::Index>> find_request(std::string_view id) = 0;
	// Everything that must be equal on every node at the same applied index, as text.
	[[nodiscard]] virtual Result<std::string> contents() = 0;
	// A hash of it, where that costs nothing.
	[[nodiscard]] virtual std::optional<std::uint64_t> digest() const
	{
		return std::nullopt;
	}
};

} // namespace neuwerk::simulator
