# userspace/controller/policy/revision_writer.cpp: a policy is enforced before it is committed
# found: 1 seeds
s/^\tNW_TRY(store_for_client(next, confirmation));/\tNW_TRY(deps_.enforcer.flip(bank.generation));\n&/
