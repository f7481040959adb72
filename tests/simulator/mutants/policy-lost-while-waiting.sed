# userspace/controller/policy/policy_controller_write.cpp: a policy replaces one that was heard of while it waited for its commit
# found: 32 seeds
/^Result<> PolicyController::record(/,/^}/s/repository_->commit(before, next, confirmation)/repository_->commit(state_, next, confirmation)/
