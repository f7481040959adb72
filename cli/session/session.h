// One run of neuwerkctl: the world around it, the appliance it asks, and how it answers.
#pragma once

#include "base/files.h"
#include "client/client.h"
#include "parser/command_line.h"

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::cli {

// What a program has around it; tests give their own.
struct World {
	Variable variable;
	std::function<void(std::string_view)> out, error;
	bool is_out_terminal = false, is_error_terminal = false, is_input_terminal = false;
	std::function<Result<std::string>()> standard_input;
	std::function<std::int64_t()> now_s;             // Unix time
	std::function<bool(std::chrono::seconds)> pause; // false: end
	std::function<std::unique_ptr<Transport>(TransportOptions)> connect;
	Files *files;
	// The process goes on as the neuwerkd of this host, under these words; returns only when it cannot.
	std::function<Result<>(const std::vector<std::string> &words)> become_neuwerkd;
	std::function<Result<std::chrono::microseconds>(const std::string &endpoint)>
		reach; // see transport.h
	// See listener_at.h; empty: not asked.
	std::function<std::string(const std::string &endpoint)> listener_at = {};
	std::function<bool()> has_neuwerkd = {}; // whether this host has that program; empty: it has
	// Makes the process exit silently with code 0 after this time; empty: it cannot.
	std::function<void(std::chrono::milliseconds)> exit_after = {};
};

// Runs one command line (without the name of the program); the exit code.
[[nodiscard]] int run(const std::vector<std::string> &arguments, World &world);

// "-" is standard input.
[[nodiscard]] Result<std::string> read_file(World &world, const std::string &path);
// The token of a file, however that was saved: see saved_text.h.
[[nodiscard]] Result<std::string> read_token(World &world, const std::string &path);
// The JSON object of a file, likewise; errors name it.
[[nodiscard]] Result<Json> read_object(World &world, const std::string &path);

class Session {
public:
	static constexpr std::chrono::seconds watch_pause{2};

	// `transport` may be null for a command that asks nobody.
	Session(World &around, Words said, Style how, Transport *transport)
	    : world(around), words(std::move(said)), style(how), transport_(transport)
	{
	}

	World &world;
	const Words words;
	const Style style;

	[[nodiscard]] Client client() const
	{
		return Client(*transport_);
	}
	[[nodiscard]] bool is_table() const
	{
		return style.format == Format::table;
	}
	// Escapes control characters if the output is a terminal. A pipe or a file gets the bytes as they
	// are.
	void print(std::string_view text) const;
	// One line on standard error: for a person at a terminal, never for a program …
	void note(std::string_view line) const;
	// … and for both.
	void warn(std::string_view line) const;
	void warn_of(const Response &response) const; // each header X-Neuwerk-Warning

	// Asks for `path` and prints the answer as `render` makes it.
	using Render = std::function<std::string(const Json &)>;
	[[nodiscard]] Result<> show(const std::string &path, const Render &render) const;
	// With --watch again and again: redrawn on a terminal, one after the other elsewhere.
	[[nodiscard]] Result<> show_watched(const std::string &path, const Render &render) const;
	// In place of what a terminal shows; after it elsewhere.
	void redraw(std::string_view picture) const;
	// Sends `body` and prints the answer.
	[[nodiscard]] Result<> send(const char *method, const std::string &path, const Json &body,
				    const Render &render) const;
	// For a verb whose answer has nothing to show: one line for people, `result` for programs.
	void done(const std::string &line, const Json &result) const;

	// Prints each event of a stream until --count of them came, or for ever.
	using RenderEvent = std::function<std::string(const StreamEvent &)>; // empty: not this one
	[[nodiscard]] Result<> follow(const std::string &path, const RenderEvent &render) const;

private:
	Transport *transport_;
};

// `render` of a list of objects, see listed(). `key`: the member that holds the list; empty: the answer
// itself.
[[nodiscard]] Session::Render as_list(const Style &style, std::vector<Column> columns, std::string none,
				      std::string key = {});
[[nodiscard]] Session::Render as_object(const Style &style);

} // namespace neuwerk::cli
