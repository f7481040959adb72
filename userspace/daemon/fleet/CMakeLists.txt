# This node as a control plane of data planes, or as one of them.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
nw_room(fleet LINK nw_stream nw_control nw_recovery nw_diagnosis Boost::json)
