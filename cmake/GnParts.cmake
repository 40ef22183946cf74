# GnParts.cmake - optional protocols. A disabled protocol is replaced by a stub from transport/http/without, which
# reports that the protocol is not supported.
#
#   -DGN_HTTP2=OFF      builds without nghttp2
#   -DGN_HTTP3=OFF      builds without nghttp3; nodes still use QUIC between each other
#   -DGN_WEBSOCKET=OFF  also disables the dashboard, which needs WebSocket
#   -DGN_SCRIPTS=OFF    builds without Lua, so that the Redis listener refuses scripts

option(GN_HTTP2 "Build the HTTP/2 server and client" ${GN_NODE})
option(GN_HTTP3 "Build the HTTP/3 server and client" ON)
option(GN_WEBSOCKET "Build the WebSocket server and client" ON)
option(GN_SCRIPTS "Build the Lua scripts of the Redis listener" ON)

set(GN_LEFT_OUT ${GN_NODE_SOURCES}) # Regular expressions that match the source files to exclude.
if(GN_NODE)
    list(APPEND GN_LEFT_OUT "/without/uv_quic_api\\.c$")
endif()
if(GN_HTTP2)
    list(APPEND GN_LEFT_OUT "/without/uv_http2\\.c$")
else()
    list(APPEND GN_LEFT_OUT "/http/h2/|/session_h2\\.c$")
endif()
if(GN_HTTP3)
    list(APPEND GN_LEFT_OUT "/without/uv_http3\\.c$")
else()
    list(APPEND GN_LEFT_OUT "/http/h3/|/session_h3\\.c$|/uv_http_quic\\.c$")
endif()
if(NOT GN_HTTP2 AND NOT GN_HTTP3)
    list(APPEND GN_LEFT_OUT "/http/mux/|/session_mux\\.c$")
endif()
if(GN_WEBSOCKET)
    list(APPEND GN_LEFT_OUT "/without/uv_websocket\\.c$")
else()
    list(APPEND GN_LEFT_OUT "/ws/(uv_ws|uv_ws_client|ws|ws_deflate|ws_read)\\.c$") # The proxy still forwards WebSockets.
    set(GN_DASHBOARD OFF)
endif()
if(GN_SCRIPTS)
    list(APPEND GN_LEFT_OUT "/redis/scripts/without\\.c$")
else()
    list(APPEND GN_LEFT_OUT "/redis/scripts/(bounded|cache|calls|commands|library|result|sandbox)\\.c$")
endif()
if(GN_TESTS AND NOT (GN_HTTP2 AND GN_HTTP3 AND GN_WEBSOCKET AND GN_SCRIPTS))
    message(FATAL_ERROR "The tests and examples require HTTP/2, HTTP/3, WebSocket and scripts. Add -DGN_TESTS=OFF to build without them.")
endif()
string(REPLACE ";" "|" GN_LEFT_OUT "${GN_LEFT_OUT}")

set_property(SOURCE ${PROJECT_SOURCE_DIR}/transport/http/speaks.c APPEND PROPERTY COMPILE_DEFINITIONS
    GN_HTTP2=$<BOOL:${GN_HTTP2}> GN_HTTP3=$<BOOL:${GN_HTTP3}>)
