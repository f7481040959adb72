# Merges two versions of a policy that have the same base, and checks what the result opens.
nw_module(policy_merge LINK nw_access)
