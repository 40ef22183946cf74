# CMakeLists.txt - how ghostnet is built: one static library per folder, then the program, libghostnet and the tests.
#
# The reader's map:
#   cmake/GnParts.cmake     HTTP/2, HTTP/3 and WebSocket, which a build may leave out
#   cmake/GnFlags.cmake     warnings, sanitizers, hardening: what every file is compiled with
#   cmake/GnThird.cmake     other people's libraries, found once, one target each
#   cmake/GnFolder.cmake    a folder becomes a static library that may only link what style allows
#   cmake/GnDashboard.cmake the dashboard's files, compiled into the program
#   cmake/GnReport.cmake    the page of the simulator's reports, likewise
#   cmake/GnLibrary.cmake   libghostnet (shared and static), its packages for pkg-config and CMake, installation
#   cmake/GnFingerprint.cmake  what the simulated code is, as a number: plans name it
#   cmake/GnManual.cmake    man pages and bash completion, printed by the program itself
#   cmake/GnPackaging.cmake systemd units
#   cmake/GnTests.cmake     unit, step, e2e, lint and fuzz tests, benchmarks
cmake_minimum_required(VERSION 3.25)
project(ghostnet VERSION 0.1.0 LANGUAGES C DESCRIPTION "A peer-to-peer node agent and its library")

option(GN_WERROR "Warnings are errors" OFF)
option(GN_SLOW_CHECKS "Compile in the checks that walk whole structures" OFF)
option(GN_HARDEN "Fortify, stack protector, PIE, read-only relocations" OFF)
option(GN_LTO "Link-time optimisation" OFF)
option(GN_COVERAGE "Instrument for gcov" OFF)
option(GN_FUZZ "Build the fuzz targets for libFuzzer (clang only), and no other test" OFF)
option(GN_SHARED "Build libghostnet.so" ON)
# A project that takes this one in with add_subdirectory or FetchContent gets the library alone, and builds what it links.
option(GN_PROGRAM "Build the program ghostnet" ${PROJECT_IS_TOP_LEVEL})
option(GN_TESTS "Build the tests and examples" ${PROJECT_IS_TOP_LEVEL})
option(GN_INSTALL "Install what is built" ${PROJECT_IS_TOP_LEVEL})
option(GN_DASHBOARD "Put the dashboard into the program" ON)
set(GN_SANITIZE "" CACHE STRING "Value of -fsanitize, for example address,undefined")
set(GN_PRESET "none" CACHE STRING "Name of the preset, shown by `ghostnet version`")

if(GN_TESTS AND NOT GN_PROGRAM)
    message(FATAL_ERROR "The tests need the program: add -DGN_TESTS=OFF")
endif()
if(NOT GN_PROGRAM AND NOT GN_INSTALL)
    set_property(DIRECTORY PROPERTY EXCLUDE_FROM_ALL ON)
endif()

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
include(GNUInstallDirs)
include(GnParts)
include(GnFlags)
include(GnThird)
include(GnFolder)

# Who may link whom. A folder gets the libraries named here and nothing else, so that a wrong dependency fails to link
# in its unit tests. `tests/lint` checks the same directions in the #include lines.
gn_folder(base      THIRD gn_sodium)
gn_folder(overlay   BELOW base                                THIRD gn_msgpack gn_sodium)
gn_folder(storage   BELOW base                                THIRD gn_lmdb gn_nettle)
gn_folder(transport BELOW base                                THIRD gn_quic gn_sodium gn_nettle gn_uv gn_nghttp2 gn_nghttp3 gn_zlib
                                                              gn_brotli gn_zstd gn_psl)
gn_folder(rpc       BELOW base transport                      THIRD gn_jansson)
include(GnDashboard)
gn_folder(node      BELOW base overlay storage transport rpc  THIRD gn_uv gn_sodium gn_jansson)

if(GN_PROGRAM)
    gn_folder(sim   BELOW base overlay storage transport)
    gn_folder(cli   BELOW base node sim                       THIRD gn_uv gn_sodium gn_jansson)
    add_executable(ghostnet ${PROJECT_SOURCE_DIR}/cli/main.c)
    target_link_libraries(ghostnet PRIVATE gn_flags gn_cli gn_jansson)
    target_compile_definitions(ghostnet PRIVATE _GNU_SOURCE)
    include(GnFingerprint)
    include(GnReport)
    if(GN_INSTALL)
        install(TARGETS ghostnet RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
    endif()
endif()

include(GnLibrary)
include(GnManual)
include(GnPackaging)
if(GN_TESTS)
    enable_testing()
    include(GnTests)
endif()
