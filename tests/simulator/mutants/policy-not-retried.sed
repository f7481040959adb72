# userspace/controller/policy/policy_activator.cpp: a failed activation is never retried
# found: 8 seeds
s/if (pending_ \&\& deps_.clock.now() >= activation_retry_.due) {/if (false) {/
