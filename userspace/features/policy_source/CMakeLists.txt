# Applies the policy at policy.url whenever it changes.
nw_component(policy_source LINK nw_aws nw_leaderless_node)
