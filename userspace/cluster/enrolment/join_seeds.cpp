// Seeds from the configuration and from DNS, over glibc's resolver.
#include "cluster/enrolment/join_seeds.h"

#include "base/node_endpoint.h"
#include "base/text.h"

#include <arpa/nameser.h>
#include <netdb.h>
#include <resolv.h>

#include <algorithm>
#include <array>
#include <tuple>

namespace neuwerk::cluster {

namespace {

constexpr std::size_t answer_limit_bytes = 65'535; // RFC 1035 §4.2.2
constexpr int fixed_bytes = 6;                     // priority, weight and port of RFC 2782

bool is_service(std::string_view name)
{
	return name.starts_with('_');
}

std::string with_port(const std::string &seed)
{
	const bool is_bracketed = seed.ends_with(']');
	const bool has_port = !is_bracketed && seed.find(':') != std::string::npos;
	return has_port ? seed : text(seed, ':', default_join_port);
}

Result<std::string> checked(const std::string &seed)
{
	std::string address = with_port(seed);
	if (auto endpoint = parse_node_endpoint(address); !endpoint)
		return fail(ErrorKind::invalid_argument,
			    text("join seed '", seed, "': ", endpoint.error().what));
	return address;
}

std::string address_of(const ServiceTarget &target)
{
	return text(target.host, ':', target.port);
}

} // namespace

Result<std::vector<ServiceTarget>> read_service_answer(std::string_view message)
{
	const auto malformed = [] {
		return fail(ErrorKind::invalid_argument, "DNS answer: it is malformed");
	};
	const auto *bytes = reinterpret_cast<const unsigned char *>(message.data());
	ns_msg parsed{};
	if (ns_initparse(bytes, static_cast<int>(message.size()), &parsed) != 0)
		return malformed();
	std::vector<ServiceTarget> targets;
	for (int i = 0; i < ns_msg_count(parsed, ns_s_an); i++) {
		ns_rr record{};
		if (ns_parserr(&parsed, ns_s_an, i, &record) != 0)
			return malformed();
		if (ns_rr_type(record) != ns_t_srv) // an alias on the way
			continue;
		const unsigned char *data = ns_rr_rdata(record);
		std::array<char, NS_MAXDNAME> host{};
		if (ns_rr_rdlen(record) <= fixed_bytes ||
		    ns_name_uncompress(ns_msg_base(parsed), ns_msg_end(parsed), data + fixed_bytes,
				       host.data(), host.size()) < 0)
			return malformed();
		if (host[0] == '\0' || std::string_view(host.data()) == ".")
			continue;
		targets.push_back({host.data(), static_cast<std::uint16_t>(ns_get16(data + 4)),
				   static_cast<std::uint16_t>(ns_get16(data)),
				   static_cast<std::uint16_t>(ns_get16(data + 2))});
	}
	if (targets.empty())
		return fail(ErrorKind::not_found, "DNS answer: it names no server");
	return targets;
}

Result<std::vector<ServiceTarget>> look_up_service(const std::string &name)
{
	struct __res_state resolver {};
	if (res_ninit(&resolver) != 0)
		return fail(ErrorKind::unavailable, "DNS: the resolver's configuration cannot be read");
	std::string answer(answer_limit_bytes, '\0');
	const int count =
		res_nquery(&resolver, name.c_str(), ns_c_in, ns_t_srv,
			   reinterpret_cast<unsigned char *>(answer.data()), static_cast<int>(answer.size()));
	const int cause = resolver.res_h_errno;
	res_nclose(&resolver);
	if (count < 0)
		return fail(cause == TRY_AGAIN ? ErrorKind::unavailable : ErrorKind::not_found,
			    text("DNS: SRV ", name, ": ", hstrerror(cause)));
	auto targets =
		read_service_answer(std::string_view(answer).substr(0, static_cast<std::size_t>(count)));
	if (!targets)
		return fail(targets.error().kind, text("DNS: SRV ", name, ": ", targets.error().what));
	return targets;
}

Result<std::vector<std::string>> unfold_seeds(const std::vector<std::string> &configured,
					      const ServiceLookup &look_up)
{
	std::vector<std::string> seeds;
	const auto add = [&seeds](std::string seed) {
		if (seeds.size() < seed_limit_count && std::ranges::find(seeds, seed) == seeds.end())
			seeds.push_back(std::move(seed));
	};
	std::optional<Error> failure;
	for (const auto &entry : configured) {
		if (!is_service(entry)) {
			auto seed = checked(entry);
			if (!seed)
				return tl::unexpected(std::move(seed.error()));
			add(std::move(*seed));
			continue;
		}
		auto targets = look_up(entry);
		if (!targets) {
			failure = std::move(targets.error());
			continue;
		}
		std::ranges::stable_sort(*targets, {}, [](const ServiceTarget &target) {
			return std::tuple(target.priority, -int{target.weight});
		});
		for (const auto &target : *targets)
			add(address_of(target));
	}
	if (seeds.empty() && failure)
		return tl::unexpected(std::move(*failure));
	return seeds;
}

} // namespace neuwerk::cluster
