# userspace/controller/policy/revision_writer.cpp: a policy is enforced before it is committed
# found: 1 seeds
s/^\tif (auto recorded = store_for_client(next, confirmation); !recorded)/\tif (auto early = deps_.enforcer.flip(bank->generation); !early)\n\t\treturn tl::unexpected(early.error());\n&/
