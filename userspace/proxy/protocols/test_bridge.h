// Connects a bridge to two strings and a RequestPolicy that denies paths under /denied. Tests and fuzzers use
// it.
#pragma once

#include "proxy/protocols/bridge.h"

namespace neuwerk::proxy::test {

struct StringSink final : Sink {
	void write(std::string_view more) override
	{
		bytes += more;
	}
	[[nodiscard]] std::size_t queued_bytes() const override
	{
		return 0;
	}

	std::string bytes;
};

struct World final : Transport, RequestPolicy {
	// Returns false once the bridge has ended the connection.
	bool feed(Bridge &bridge, Side from, std::string_view bytes, std::size_t piece_bytes = SIZE_MAX)
	{
		while (!bytes.empty() && !is_over) {
			const std::string_view piece = bytes.substr(0, piece_bytes);
			bytes.remove_prefix(piece.size());
			bridge.receive(from, piece);
			if (!is_over)
				bridge.advance();
		}
		return !is_over;
	}

	Sink &output(Side side) override
	{
		return to[side];
	}
	[[nodiscard]] Instant now() const override
	{
		return {};
	}
	void shut(Side) override {}
	void finish(End) override
	{
		is_over = true;
	}
	void reset() override
	{
		is_over = true;
	}
	void enter_tunnel(std::string_view) override
	{
		is_over = true;
	}

	Admission admit(Exchange &exchange) override
	{
		if (exchange.resource.target.starts_with("/denied"))
			return {.refusal = refuse(inspection::Reason::policy, "", &exchange)};
		exchange.guard = std::move(guard);
		admitted.push_back(exchange.resource.authority.host + exchange.resource.target);
		return {};
	}
	std::optional<Refusal> check_response(Exchange &) override
	{
		return std::nullopt;
	}
	std::optional<Refusal> recheck(Exchange &) override
	{
		return std::nullopt;
	}
	Refusal refuse(inspection::Reason why, std::string, Exchange *) override
	{
		reason = why;
		return {why};
	}
	void complete(Exchange &) override {}
	bool allows_upgrade(Exchange &) override
	{
		return false;
	}
	[[nodiscard]] bool answers_refusals() const override
	{
		return answers;
	}

	StringSink to[2];
	std::unique_ptr<EchoGuard> guard;  // for the first request
	std::vector<std::string> admitted; // host and target
	inspection::Reason reason = inspection::Reason::none;
	bool answers = false, is_over = false;
};

} // namespace neuwerk::proxy::test
