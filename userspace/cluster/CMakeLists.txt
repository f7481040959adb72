# Who is a member, who votes, and what becomes of them; how members know, reach and admit each other lies below.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
foreach(room pki transport enrolment forwarding node)
	add_subdirectory(${room})
endforeach()
nw_room(cluster LINK nw_transport nw_enrolment nw_forwarding Boost::json)
nw_threads(cluster_test)
if(TARGET cluster_test)
	nw_timing(cluster_test) # Its members use real election timeouts, and some cases need a stable leader.
endif()
