# userspace/controller/policy/policy_controller_write.cpp: a policy is in force before it is committed
# found: 1 seeds
s/^\tif (auto recorded = record_asked(next, confirmation); !recorded)/\tif (auto early = parts_.enforcer.flip(generation); !early)\n\t\treturn tl::unexpected(early.error());\n&/
