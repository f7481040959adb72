// Collects what the reader of a format finds, and applies the rules that all formats share.
#pragma once

#include "policy/sets/formats/feed_formats.h"
#include "policy/sets/formats/selection.h"

#include <map>

namespace neuwerk::feeds {

// What a list says about an item besides its text.
struct Traits {
	Ports ports = {};
	std::int64_t expires_s = Entry::never;
	bool is_exception = false;
	std::optional<std::uint8_t> confidence = {};
};

[[nodiscard]] std::optional<std::uint8_t> confidence_of(std::string_view written);

// For the lists that name a port without its protocol. 0 is every port.
[[nodiscard]] Ports tcp_and_udp(std::uint16_t port);

class Collector {
public:
	Collector(const ReadOptions &given, Selection wanted) : options(given), selection(std::move(wanted))
	{
	}

	// An item that parse_value() refuses is skipped.
	void add(std::string_view item, const Traits &traits = {});
	void skip(std::string why);
	void ignore(std::string why); // The list loses nothing by it.
	void warn(std::string what);
	// Makes finish() fail. The first reason is kept.
	void refuse(std::string why);
	[[nodiscard]] bool has_refused() const
	{
		return !refusal_.empty();
	}
	[[nodiscard]] Result<Feed> finish(Format format) &&;

	const ReadOptions &options;
	Selection selection;
	std::uint32_t position = 0; // The reader sets it before each item.
	std::optional<std::int64_t> published_s;

private:
	void add_network(const Network &network, Entry entry);
	void keep(Entry entry);
	void remove_repetitions();
	void note(Omissions &omissions, std::string what) const;
	[[nodiscard]] std::string implausibility(Format format) const;

	Feed feed_;
	std::map<Ports, std::uint32_t> port_indexes_{{Ports{}, 0}};
	std::size_t valid_count_ = 0;
	std::string refusal_;
};

} // namespace neuwerk::feeds
