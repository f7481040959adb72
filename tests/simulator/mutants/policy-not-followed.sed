# userspace/controller/policy/policy_controller.cpp: what another node has written is recorded, but not enforced
# found: 1 seeds
/^void PolicyController::repository_changed()/,/^}/s/if (is_enforced)/if (is_enforced || !leads())/
