# GnWorld.cmake - builds ghostnet-world, which runs complete nodes on a virtual system. gn_world_program() also builds the
# tests' program `world`.
#
# These programs link the same libraries as ghostnet. Their own definitions replace libuv, and the linker's --wrap option
# redirects calls of the C library. See docs/design/whole-node-simulator.md.

# The main program finds ghostnet-world by this path. A relative path keeps the installation relocatable.
set(libexec ${CMAKE_INSTALL_LIBEXECDIR})
if(NOT IS_ABSOLUTE ${libexec})
    file(RELATIVE_PATH libexec ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_LIBEXECDIR})
endif()
set_property(SOURCE ${PROJECT_SOURCE_DIR}/cli/sim/whole.c APPEND PROPERTY COMPILE_DEFINITIONS GN_LIBEXEC="${libexec}")

include(CheckSymbolExists)
check_symbol_exists(__GLIBC__ stdio.h GN_HAS_GLIBC)
check_linker_flag(C -Wl,--wrap=gn_unused GN_HAS_WRAP)
if(NOT GN_HAS_WRAP OR NOT GN_HAS_GLIBC OR GN_FUZZ)
    message(STATUS "The whole-node simulator is not built, because it requires glibc and the linker's option --wrap")
    return()
endif()

file(GLOB world_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/sim/world/*.c ${PROJECT_SOURCE_DIR}/sim/world/system/*.c)

# Each WRAP macro in the sources names a function for --wrap.
set(world_wrapped "")
foreach(source IN LISTS world_sources)
    file(STRINGS ${source} lines REGEX "^WRAP\\(")
    list(TRANSFORM lines REPLACE "^WRAP\\([^,]+, ([a-z0-9_]+),.*" "--wrap=\\1")
    list(APPEND world_wrapped ${lines})
    if(lines)
        set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source})
    endif()
endforeach()
list(JOIN world_wrapped "," world_wrapped)

# Every function of libuv gets a weak definition that ends the run and reports the function's name. The virtual system
# overrides the functions that it supports. Functions that do not touch a loop or the system stay libuv's own.
find_file(GN_UV_HEADER uv.h HINTS ${GN_PC_libuv_INCLUDE_DIRS} REQUIRED)
file(READ ${GN_UV_HEADER} uv_header)
string(REGEX MATCHALL "uv_[a-z0-9_]+\\(" uv_functions "${uv_header}")
list(TRANSFORM uv_functions REPLACE "\\(" "")
list(REMOVE_DUPLICATES uv_functions)
list(FILTER uv_functions EXCLUDE REGEX
    "^uv_(buf_init|strerror|err_name|translate|version|library_shutdown|mutex|rwlock|once|ip[46]?_|inet_|.*_[gs]et_data)")
list(TRANSFORM uv_functions REPLACE ".+" "UNSUPPORTED(\\0)")
list(JOIN uv_functions "\n" uv_functions)
file(CONFIGURE OUTPUT world_unsupported.c @ONLY CONTENT [[
#include "sim/world/system/scheduler.h"
#define UNSUPPORTED(name) \
    __attribute__((weak, visibility("hidden"))) void name(void); \
    void name(void) { world_fail("unsupported", "a node called %s, which the virtual system does not provide", #name); }
@uv_functions@
]])

function(gn_world_program name)
    add_executable(${name} ${ARGN} ${world_sources} ${PROJECT_BINARY_DIR}/world_unsupported.c)
    target_compile_definitions(${name} PRIVATE _GNU_SOURCE)
    target_link_libraries(${name} PRIVATE gn_flags gn_no_lto gn_sim gn_node gn_uv gn_jansson gn_sodium gn_quic gn_lmdb)
    target_link_options(${name} PRIVATE "LINKER:${world_wrapped}")
endfunction()

# Link-time optimisation can bypass --wrap, so these programs use the machine code of the fat objects.
add_library(gn_no_lto INTERFACE)
target_compile_options(gn_no_lto INTERFACE -fno-lto)
target_link_options(gn_no_lto INTERFACE -fno-lto)

# The simulator has its own copy of the Python package, so that the two always match.
set(world_folder libexec/ghostnet)
file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/${world_folder})
foreach(folder sim/world/workloads bindings/python/ghostnet)
    cmake_path(GET folder FILENAME name)
    file(CREATE_LINK ${PROJECT_SOURCE_DIR}/${folder} ${PROJECT_BINARY_DIR}/${world_folder}/${name} SYMBOLIC)
    if(GN_INSTALL)
        install(DIRECTORY ${folder} DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ghostnet PATTERN __pycache__ EXCLUDE)
    endif()
endforeach()

# The file calls of a 32-bit system have other names.
if(CMAKE_SIZEOF_VOID_P EQUAL 8)
    file(GLOB sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/sim/world/scenario/*.c)
    gn_world_program(ghostnet-world ${sources})
    add_dependencies(ghostnet-world gn_fingerprint)
    target_compile_definitions(ghostnet-world PRIVATE MACHINES_MAX=1000U GN_VERSION="${PROJECT_VERSION}")
    target_include_directories(ghostnet-world PRIVATE ${PROJECT_BINARY_DIR}/fingerprint)
    set_target_properties(ghostnet-world PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/${world_folder})
    if(GN_INSTALL)
        install(TARGETS ghostnet-world RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/ghostnet)
    endif()
endif()
