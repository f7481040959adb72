// Evaluates the policy for one question of the poller.
#pragma once

#include "dataplane/inspector/question.h"
#include "proxy/verdicts/verdicts.h"

#include <list>
#include <unordered_map>

namespace neuwerk::inspection {

// For one thread.
class Answerer {
public:
	// Parsed chains, counted by their size on the wire. The least recently used one is dropped first.
	static constexpr std::size_t cache_limit_bytes = 4 << 20;

	explicit Answerer(VerdictSources sources) : sources_(std::move(sources)) {}

	// `done` is called at once, or after a probe from any thread.
	using Done = std::function<void(const dataplane::TlsAnswer &)>;
	void answer(const dataplane::TlsQuestion &question, std::int64_t now_s, const Done &done);

private:
	using Certificate = std::shared_ptr<const ServerCertificate>;
	using Chains = std::list<std::pair<std::string, Certificate>>; // most recently used first

	[[nodiscard]] Certificate certificate_of(const std::string &chain);
	[[nodiscard]] dataplane::TlsAnswer answer_unknown(const Connection &connection,
							  dataplane::TlsAnswer answer) const;

	VerdictSources sources_;
	Chains chains_;
	std::unordered_map<std::string_view, Chains::iterator> index_;
	std::size_t cached_bytes_ = 0;
};

} // namespace neuwerk::inspection
