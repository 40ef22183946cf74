# GnFolder.cmake - gn_folder(NAME BELOW folder... THIRD target...) builds NAME/**/*.c as the static library gn_NAME.
#
# A folder without .c files becomes an empty interface library, so that other folders can still depend on it.
# Files named os_*, uv_* and lmdb_*, and the folders node and cli, are compiled with _GNU_SOURCE. All other files use only ISO C.

set(GN_FOLDERS "")
set(GN_NODE_DEFINITIONS GN_VERSION="${PROJECT_VERSION}" GN_BUILD="${GN_PRESET}")

function(gn_folder name)
    cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "BELOW;THIRD")
    list(TRANSFORM arg_BELOW PREPEND gn_)
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${name}/*.c)
    list(FILTER sources EXCLUDE REGEX "/cli/main\\.c$|/sim/world/") # These files belong to programs.
    list(FILTER sources EXCLUDE REGEX "${GN_LEFT_OUT}")
    if(NOT sources)
        add_library(gn_${name} INTERFACE)
        target_link_libraries(gn_${name} INTERFACE ${arg_BELOW} ${arg_THIRD})
        return()
    endif()

    add_library(gn_${name} STATIC ${sources})
    # A folder's headers include those of its libraries, so the folders above it need the same include paths.
    target_link_libraries(gn_${name} PRIVATE gn_flags Threads::Threads PUBLIC ${arg_BELOW} ${arg_THIRD})
    foreach(source IN LISTS sources)
        if(name MATCHES "^(node|cli)$" OR source MATCHES "/(os|uv|lmdb)_[^/]*$")
            set_property(SOURCE ${source} APPEND PROPERTY COMPILE_DEFINITIONS _GNU_SOURCE)
        endif()
    endforeach()
    if(GN_TUNE AND name MATCHES "^(base|overlay|sim)$")
        target_compile_options(gn_${name} PRIVATE -O3) # These folders contain the simulator's hot paths.
    endif()
    # Only the main program links this folder, so its files need not be compiled to machine code before the program's link.
    if(GN_LTO AND CMAKE_C_COMPILER_ID STREQUAL "GNU" AND name STREQUAL "cli")
        set_property(SOURCE ${sources} APPEND PROPERTY COMPILE_OPTIONS -fno-fat-lto-objects)
    endif()
    if(name MATCHES "^(rpc|node|cli)$")
        target_compile_definitions(gn_${name} PRIVATE ${GN_NODE_DEFINITIONS})
    endif()
    set(GN_FOLDERS ${GN_FOLDERS} ${name} PARENT_SCOPE)
endfunction()
