// Binds the sets of a policy and compiles it within the configured table sizes.
#include "controller/policy/policy_compiler.h"

#include "base/error_cause.h"
#include "base/text.h"

namespace neuwerk::daemon {

namespace {

// Names the configuration key that sets an exceeded limit.
std::string table_size_hint(ErrorCause cause)
{
	if (cause != ErrorCause::too_many_nodes && cause != ErrorCause::too_many_decisions)
		return {};
	return text("; a larger dataplane.policy_",
		    cause == ErrorCause::too_many_nodes ? "nodes" : "decisions",
		    " raises the limit, after `neuwerkd uninstall`");
}

} // namespace

policy::Budget PolicyCompiler::budget() const
{
	return {.nodes = config.dataplane.sizes.policy_nodes,
		.decisions = config.dataplane.sizes.policy_decisions};
}

policy::Surroundings PolicyCompiler::context(const PolicyConfig &section, const Facts &host) const
{
	Config with;
	with.dataplane = config.dataplane;
	with.policy = section;
	return {compile_context_of(with, host).internal, resolvers, section.nat_groups};
}

Result<policy::CompiledPolicy> PolicyCompiler::compile(const model::Policy &policy,
						       const PolicyConfig &section, const Facts &host) const
{
	auto compiled =
		(policy::uses_sets(policy) ? sets.bind(policy) : policy::SetBindings())
			.and_then([&](policy::SetBindings &&bindings) {
				bindings.now_s = now_ms() / 1000;
				return policy::compile(policy, context(section, host), budget(), bindings);
			});
	// An oversized policy is the client's error. resource_exhausted would report a full disk.
	if (!compiled && compiled.error().kind == ErrorKind::resource_exhausted)
		return fail(ErrorKind::invalid_argument,
			    compiled.error().what + table_size_hint(compiled.error().cause));
	return compiled;
}

Result<policy::CompiledPolicy> PolicyCompiler::compile_for_swap(const model::Policy &policy,
								const PolicyConfig &section,
								const Facts &host) const
{
	for (int count = 0; count < attempt_limit_count; count++)
		if (auto compiled = compile(policy, section, host);
		    !compiled || sets.prepare_swap(compiled->resolved()))
			return compiled;
	return fail(ErrorKind::unavailable,
		    "the members of Kubernetes sources change faster than the policy compiles");
}

} // namespace neuwerk::daemon
