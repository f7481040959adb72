// The state machine that consensus drives: what it applies, and how it becomes an image and back.
#pragma once

#include "base/result.h"
#include "store/consensus/message.h"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::consensus {

struct Entry {
	Index index;
	Term term;
	std::string_view command; // empty: a leader's no-op, or a change of the configuration
	// The configuration from this entry on, to be kept with the applied index; nullptr: unchanged.
	const Configuration *configuration = nullptr;
};

// A copy of a state machine that another node can start from.
struct Image {
	std::string path;
	Index index = 0;
	Term term = 0;
	Configuration configuration;
	std::string sha256; // of the file, 32 bytes
	std::uint64_t bytes = 0;
};

// What is replicated. Called on the engine's thread only, except make_image().
class StateMachine {
public:
	virtual ~StateMachine() = default;

	// The last entry that is applied; entries up to it are never handed over again.
	[[nodiscard]] virtual Index applied_index() const = 0;
	[[nodiscard]] virtual Term applied_term() const = 0;
	// The configuration as of the applied index.
	[[nodiscard]] virtual const Configuration &configuration() const = 0;

	// Applies the entries in one transaction together with the applied index. One outcome per entry: the
	// index under which the command took effect (its own, or the one of which it is a retry), or the
	// command's own refusal (a conflict, say), the same on every node. A failed Result means that storage
	// failed: the engine stops the process.
	[[nodiscard]] virtual Result<std::vector<Result<Index>>> apply(std::span<const Entry> entries) = 0;

	// Makes everything that is applied survive power loss. The log is compacted only after this. Also
	// called before the first entry of a fresh log: from then on the machine is not fresh any more.
	[[nodiscard]] virtual Result<> make_durable() = 0;

	// A fresh machine becomes the state with which a cluster begins: `configuration`, and for a machine
	// that never applied anything the applied index 1 of term 1, so that a new member cannot mistake its
	// empty log for the beginning of this one (it gets an image). Durable on return.
	[[nodiscard]] virtual Result<> bootstrap(const Configuration &configuration) = 0;

	// Writes an image of some applied state, at least as new as the last durable one, to a new file. May
	// be called on another thread than the engine's.
	[[nodiscard]] virtual Result<Image> make_image(const std::string &path) = 0;
	// What an image says that it holds, once all of it was found to be sound: `path`, `index`, `term` and
	// `configuration`. Changes nothing.
	[[nodiscard]] virtual Result<Image> examine(const std::string &image_path) const = 0;
	// Becomes what the image is, as a whole or not at all; durable on return.
	[[nodiscard]] virtual Result<> install(const std::string &image_path) = 0;

	// Called after every turn, when its answers were given: the place for work that nobody should wait
	// for. idle: nobody waits right now.
	[[nodiscard]] virtual Result<> tidy_up(bool idle) = 0;
};

} // namespace neuwerk::consensus
