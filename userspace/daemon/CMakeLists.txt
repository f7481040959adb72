# neuwerkd: its processes, and how the rooms are wired. It knows every room.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
foreach(room config host setup supervision control preview recovery diagnosis fleet gossip dns)
	add_subdirectory(${room})
endforeach()
nw_room(daemon LINK nw_fleet nw_gossip nw_dns nw_preview nw_setup nw_control nw_recovery nw_diagnosis nw_migration nw_dataplane
	Boost::json)
target_compile_definitions(nw_daemon PRIVATE NW_VERSION="${PROJECT_VERSION}")
nw_threads(daemon_test)

add_executable(neuwerkd neuwerkd_main.cpp)
target_compile_definitions(neuwerkd PRIVATE NW_VERSION="${PROJECT_VERSION}")
target_link_libraries(neuwerkd PRIVATE nw_daemon)
