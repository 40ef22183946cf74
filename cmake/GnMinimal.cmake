# GnMinimal.cmake - with -DGN_NODE=OFF, selects only the HTTP/1.1, WebSocket and TLS library. The preset `minimal` sets that option.
#
# The library then has none of the functions of <ghostnet/peer.h>. -DGN_HTTP2=ON adds HTTP/2.

option(GN_NODE "Build the peer-to-peer node, which the program, the tests and HTTP/3 require" ON)
set(GN_NODE_SOURCES "") # Regular expressions that match the files of `transport` that are left out.
if(GN_NODE)
    return()
endif()

foreach(part GN_PROGRAM GN_TESTS GN_HTTP3)
    set(${part} OFF)
endforeach()

file(GLOB folders RELATIVE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/transport/*)
file(GLOB udp RELATIVE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/transport/udp/*.c)
list(TRANSFORM folders APPEND /)
set(GN_NODE_SOURCES ${folders} ${udp})
list(REMOVE_ITEM GN_NODE_SOURCES transport/http/ transport/proxy/ transport/tls/ transport/ws/ transport/udp/ transport/udp/os_sockaddr.c)
