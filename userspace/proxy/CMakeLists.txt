# The engine of neuwerk-proxy. Only loop.cpp sees Asio.
find_package(OpenSSL REQUIRED)
# <linux/tcp.h> conflicts with <netinet/tcp.h>, and a definition keeps the file out of the unity build.
set_source_files_properties(tcp_traffic.cpp PROPERTIES COMPILE_DEFINITIONS NW_KERNEL_TCP SKIP_PRECOMPILE_HEADERS ON)
nw_room(proxy LINK nw_admission nw_proxy_protocols OpenSSL::SSL)
file(GLOB folders CONFIGURE_DEPENDS */CMakeLists.txt)
foreach(folder ${folders})
	get_filename_component(folder ${folder} DIRECTORY)
	add_subdirectory(${folder})
endforeach()
