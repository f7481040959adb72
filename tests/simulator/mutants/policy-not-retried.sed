# userspace/controller/policy/policy_controller.cpp: a corridor that once refused a policy is never asked again
# found: 8 seeds
s/if (pending_ \&\& now >= activation_retry_.due) {/if (false) {/
