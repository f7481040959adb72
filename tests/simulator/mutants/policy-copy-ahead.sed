# userspace/controller/policy/policy_cache_sync.cpp: the copy of the policy survives a power loss that its record does not
# found: 50 seeds
s/copy ? repository->make_durable() : std::unexpected(copy.error());/copy ? Result<>() : std::unexpected(copy.error());/
