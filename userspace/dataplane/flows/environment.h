// The environment of the corridor in the poller: the nw_env_* functions over the memory that XDP uses too.
//
// Only those who walk the corridor include this. The corridor's functions take no environment as a
// parameter (the kernel's has none), so it stands in a variable of the thread while one frame is handled.
#pragma once

#include "dataplane/flows/name_condition.h"
#include "dataplane/flows/tracker.h"

#include "host_socket.h"
#include "policy/model/abi_address.h"
#include "path/grant.h"
#include "path/limit.h"
#include "path/track.h"
#include "path/segment.h"

#define NW_ENV static inline
#define NW_ENV_CALL static
#define NW_ENV_GLOBAL [[maybe_unused]] static
#define NW_ENV_POLICY_MAY_MOVE 1

namespace neuwerk::dataplane {

struct Environment {
	const DataplaneMemory *memory;
	EventSink *sink;
	__u64 *event_bucket;
	std::uint64_t now_ns;
	const NameCondition *name = nullptr;
};

inline thread_local const Environment *environment = nullptr;

// Sets the environment for one scope.
class EnvironmentScope {
public:
	explicit EnvironmentScope(const Environment &now) : outer_(environment)
	{
		environment = &now;
	}
	~EnvironmentScope()
	{
		environment = outer_;
	}
	EnvironmentScope(const EnvironmentScope &) = delete;
	EnvironmentScope &operator=(const EnvironmentScope &) = delete;

private:
	const Environment *outer_;
};

// Sets an environment in which the policy can be evaluated, but nothing can be reported.
class PolicyScope {
public:
	explicit PolicyScope(const DataplaneMemory &memory) : environment_{&memory, nullptr, nullptr, 0} {}

private:
	Environment environment_;
	EnvironmentScope scope_{environment_};
};

template <typename T>
T *element(std::span<T> elements, std::uint32_t index)
{
	return index < elements.size() ? &elements[index] : nullptr;
}

} // namespace neuwerk::dataplane

enum { NW_ENV_OPTION_STEPS = NW_TCP_OPTIONS_MAX_BYTES };

NW_ENV const struct nw_config *nw_env_config()
{
	return neuwerk::dataplane::environment->memory->config;
}

NW_ENV const struct nw_ipv6_config *nw_env_ipv6()
{
	const nw_ipv6_config *ipv6 = neuwerk::dataplane::environment->memory->ipv6;
	return ipv6 && ipv6->is_enabled ? ipv6 : nullptr;
}

NW_ENV const struct nw_host_rules *nw_env_host_rules()
{
	return neuwerk::dataplane::environment->memory->host_rules;
}

NW_ENV const struct nw_proxy_config *nw_env_proxy()
{
	return neuwerk::dataplane::environment->memory->proxy;
}

NW_ENV const struct nw_gateway_policy *nw_env_gateway(__u32 bank)
{
	return neuwerk::dataplane::element(neuwerk::dataplane::environment->memory->gateways, bank);
}

NW_ENV const struct nw_nat_config *nw_env_nat()
{
	return neuwerk::dataplane::environment->memory->nat;
}

// XDP has already applied the fair shares of the slow path.
NW_ENV struct nw_slow_path *nw_env_slow_path()
{
	return nullptr;
}

NW_ENV const struct nw_policy_active *nw_env_policy_active()
{
	return neuwerk::dataplane::environment->memory->active;
}

NW_ENV const struct nw_policy_node *nw_env_policy_node(__u32 index)
{
	return neuwerk::dataplane::element(neuwerk::dataplane::environment->memory->nodes, index);
}

NW_ENV const struct nw_decision *nw_env_decision(__u32 index)
{
	return neuwerk::dataplane::element(neuwerk::dataplane::environment->memory->decisions, index);
}

NW_ENV const __u64 *nw_env_grant(__u32 index)
{
	return neuwerk::dataplane::element(neuwerk::dataplane::environment->memory->grants, index);
}

NW_ENV bool nw_env_takes_grant(__u64 word, __u32 first_slot)
{
	const neuwerk::dataplane::NameCondition *name = neuwerk::dataplane::environment->name;
	return !name || name->takes_grant(word, first_slot);
}

NW_ENV __u32 nw_env_first_match(__u32 first, __u32 granted, __u32 end, __u64 key, __u32 first_slot)
{
	const neuwerk::dataplane::NameCondition *name = neuwerk::dataplane::environment->name;
	return name ? name->first_match({first, granted, end}, key, first_slot) : granted;
}

NW_ENV bool nw_env_skips_tls(__u32 inspection)
{
	const neuwerk::dataplane::NameCondition *name = neuwerk::dataplane::environment->name;
	return name && (name->hopes_for_tls_allow ||
			(name->is_not_tls &&
			 (inspection & (NW_INSPECT_ONLY_TLS | NW_INSPECT_PROXY)) == NW_INSPECT_ONLY_TLS));
}

NW_ENV struct nw_flow_line *nw_env_flow_line(__u32 index)
{
	return neuwerk::dataplane::element(neuwerk::dataplane::environment->memory->lines, index);
}

NW_ENV const struct nw_next_hop *nw_env_next_hop(__u32 index)
{
	return neuwerk::dataplane::element(neuwerk::dataplane::environment->memory->hops, index);
}

// First packets were charged to the limiter in XDP: here the bucket is always full.
NW_ENV __u64 *nw_env_bucket(enum nw_bucket_use use)
{
	static thread_local __u64 full;
	full = 0;
	return use == NW_BUCKET_EVENTS ? neuwerk::dataplane::environment->event_bucket : &full;
}

NW_ENV struct nw_denial_set *nw_env_denial_set(__u32 index)
{
	return neuwerk::dataplane::element(neuwerk::dataplane::environment->memory->denials, index);
}

NW_ENV __u64 nw_env_now_ns()
{
	return neuwerk::dataplane::environment->now_ns;
}

NW_ENV __u64 nw_env_now_coarse_ns()
{
	return neuwerk::dataplane::environment->now_ns;
}

NW_ENV __u64 nw_env_jiffy_ns()
{
	return nw_env_now_coarse_ns();
}

// What is for this host itself ends in XDP; a frame of it that came here all the same is dropped.
NW_ENV enum nw_host_socket nw_env_host_socket(void *, const struct nw_tuple *)
{
	return NW_HOST_SOCKET_NONE;
}

NW_ENV int nw_env_is_requested(const struct nw_tuple *)
{
	return false;
}

// XDP checks the addresses in a packet. The poller checks the inside host behind an external address.
NW_ENV int nw_env_is_blocked(const struct nw_address *address, __u32 source)
{
	const neuwerk::dataplane::Environment &now = *neuwerk::dataplane::environment;
	return source &&
	       now.memory->sets.sets_of(neuwerk::model::from_abi(*address)).blocked_until_ns > now.now_ns;
}

// The result is valid until the next call.
NW_ENV const struct nw_set_membership *nw_env_sets_of(const struct nw_address *address)
{
	if (const nw_set_membership *given = neuwerk::dataplane::environment->memory->only_membership)
		return given;
	static thread_local nw_set_membership membership;
	membership =
		neuwerk::dataplane::environment->memory->sets.sets_of(neuwerk::model::from_abi(*address));
	return &membership;
}

NW_ENV void nw_env_emit(const struct nw_event *event)
{
	neuwerk::dataplane::environment->sink->event(*event, {});
}
