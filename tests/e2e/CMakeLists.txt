# Tests whole appliances with real sockets. The tests need root and BPF.
if(NW_FUZZ)
	return()
endif()

nw_live_programs(e2e)
nw_timing(e2e_closing e2e_cluster_faults e2e_cluster_silence e2e_flood e2e_idle e2e_links e2e_ready e2e_start e2e_streams)
# Its packet generator finds and schedules the kernel threads that poll the interfaces.
set_property(TEST e2e_flood APPEND PROPERTY ENVIRONMENT NW_SEES_KERNEL_THREADS=1)

add_executable(nw_flood flood.cpp)
nw_optimised(nw_flood)
add_dependencies(live_programs nw_flood)
nw_timing(e2e_fairness e2e_first_burst e2e_reporting)

nw_mostly_waits(e2e_blocks e2e_distribution_trust e2e_failover e2e_ipv6 e2e_released_fabric)
nw_generic_mode(e2e_api e2e_clock_battery e2e_completion e2e_confirm e2e_full_disks e2e_interception_ca e2e_output_formats
	e2e_policy_review e2e_privileges e2e_released_commands e2e_rule_edits e2e_unknown_names)

nw_variant_cases(e2e_cluster_agreement *_leaderless_*)
nw_variant_cases(e2e_cluster_certificates LongAway.*)
nw_variant_cases(e2e_cluster_changes Growth.* Replacement.*)
nw_variant_cases(e2e_cluster_disk_rollback *.test_[2-6]_*)
nw_variant_cases(e2e_cluster_disks *.test_a_follower_* *.test_a_node_* *_slow_disk_* *_a_day_behind_*)
nw_variant_cases(e2e_geneve WholeNetwork.* Changes.*)
nw_variants(e2e_cluster_api e2e_distribution_scale e2e_drain_modes e2e_hostile_bodies)
