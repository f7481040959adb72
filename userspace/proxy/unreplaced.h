// Finds and logs the placeholders that a request still has when it leaves for a host of their rule.
#pragma once

#include "policy/model/policy.h"
#include "proxy/protocols/bridge.h"

#include <mutex>
#include <set>

namespace neuwerk::proxy {

struct Place {
	std::string_view kind; // header, query, path, body, plain_http or trace
	std::string name = {}; // of the header or the parameter

	bool operator==(const Place &) const = default;
};

// Returns the places in the head that the server gets.
[[nodiscard]] std::vector<Place> places_of(std::string_view placeholder, const Head &request,
					   const Admission &admission);

// Finds a placeholder in a body, also across two of its parts.
class BodySearch {
public:
	explicit BodySearch(std::string placeholder) : placeholder_(std::move(placeholder)) {}
	// Returns true once, for the part that completes the first placeholder.
	[[nodiscard]] bool finds(std::string_view part);

private:
	std::string placeholder_, tail_;
	bool has_found_ = false;
};

// Logs each place of a rule and a host once. Safe from every thread.
class UnreplacedLog {
public:
	static constexpr std::size_t line_limit_count = 256, name_limit_bytes = 64;

	// `is_injected` is false if the rules have not applied to the request. The exchange reports its body
	// later, so this object must outlive it.
	void watch(std::span<const model::InjectionRule *const> rules, Exchange &exchange,
		   const Admission &admission, bool has_tls, bool is_injected);

private:
	void log(const std::string &rule, const std::string &host, const Place &place);

	std::mutex mutex_;
	std::set<std::string> lines_;
};

} // namespace neuwerk::proxy
