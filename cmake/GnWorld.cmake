# GnWorld.cmake - builds tests/world into the program `world`, which runs complete nodes on a virtual system.
#
# The program links the same libraries as ghostnet. Its own definitions replace libuv, and the linker's --wrap option
# redirects the C library's socket calls. See docs/design/whole-node-simulator.md.

# A fortified build calls variants such as __recv_chk, which would bypass the virtual system. Link-time
# optimisation can bypass --wrap too.
if(GN_HARDEN OR GN_LTO)
    return()
endif()
check_linker_flag(C -Wl,--wrap=gn_unused GN_HAS_WRAP)
if(NOT GN_HAS_WRAP)
    message(STATUS "The linker has no --wrap option, so the whole-node simulator is not built")
    return()
endif()

file(GLOB_RECURSE world_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/sim/world/*.c ${tests_dir}/world/*.c)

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

# gn_test_support is not linked, because it has its own replacements for system calls.
add_executable(world ${world_sources} ${tests_dir}/support/mainline_model.c ${PROJECT_BINARY_DIR}/world_unsupported.c)
target_compile_definitions(world PRIVATE _GNU_SOURCE GN_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
target_link_libraries(world PRIVATE gn_flags gn_sim ${all_folders} gn_uv gn_jansson gn_sodium)
target_link_options(world PRIVATE "LINKER:${world_wrapped}")

# Each plan once exposed a bug. The sweep is shorter under sanitizers, which make a run about three times slower.
file(GLOB world_plans CONFIGURE_DEPENDS ${tests_dir}/world/plans/*.plan)
foreach(plan IN LISTS world_plans)
    cmake_path(GET plan STEM name)
    string(REPLACE "-" "_" name ${name})
    gn_register(world_plan_${name} sim 300 world replay ${plan})
endforeach()
if(GN_SANITIZE)
    set(world_seeds 21-23)
else()
    set(world_seeds 1-12)
endif()
gn_register(world_sweep sim 600 bash ${tests_dir}/world/determinism.sh $<TARGET_FILE:world> ${world_seeds})
gn_register(world_rotation sim 300 world sweep 1-4 --rotate)
gn_register(world_history sim 300 world sweep 1-4 --history)
gn_register(world_fleet sim 600 world sweep 1-2 --fleet)

# Each patch undoes a fix, and the plan beside the patch must then fail.
if(NOT GN_SANITIZE AND NOT GN_COVERAGE)
    file(GLOB world_reverts CONFIGURE_DEPENDS ${tests_dir}/world/reverts/*.patch)
    foreach(patch IN LISTS world_reverts)
        cmake_path(GET patch STEM stem)
        string(REPLACE "-" "_" name ${stem})
        gn_register(world_revert_${name} sim 600 ${Python3_EXECUTABLE} ${tests_dir}/world/reverts.py --saved ${PROJECT_BINARY_DIR} ${stem})
    endforeach()
endif()
