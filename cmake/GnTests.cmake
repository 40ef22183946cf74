# GnTests.cmake - registers the files under tests/ as tests. New files are found by their names.
#
#   tests/unit/FOLDER/test_X.c   -> unit_FOLDER_X     label unit         links FOLDER and its dependencies
#   tests/step/test_X.c          -> step_X            label step         links overlay, storage, transport, base
#   tests/sim/test_X.c           -> sim_X             label sim          links sim and its dependencies
#   tests/sim/X.sh, X.py         -> sim_X             label sim
#   tests/sim/plans/X.plan       -> sim_plan_X        label sim          the replay must violate no invariant
#   tests/world/                 -> world_*           label sim          complete nodes: see GnWorldTests.cmake
#   tests/e2e/X.sh, X.py         -> e2e_X             label e2e          GN_PROGRAM names the program under test
#   tests/e2e/test_X.c           -> e2e_X             label e2e          links all libraries
#   tests/conformance/X.py       -> conformance_X     label conformance  tests examples/conformance-*
#   tests/conformance/test_X.c   -> conformance_X     label conformance  links transport
#   tests/interop/X.py           -> interop_X         label interop      runs a second implementation against real nodes
#   tests/nat/X.py               -> nat_X             label nat          real nodes in network namespaces
#   tests/nat/X.c                -> nat_X                                a program that these scripts start
#   tests/lint/X.sh, X.py        -> lint_X            label lint
#   tests/fuzz/fuzz_X.c          -> fuzz_X            label fuzz-replay  libFuzzer under the preset fuzz
#   tests/bench/bench_X.c        -> bench_X           not run as a test
# Scripts whose names begin with lib or _ are helper modules, and are not registered.
# Without GN_ALL_TESTS, only the unit tests, the quick step tests and the fuzz corpora are registered.

# The system's Python is preferred, because the tests import modules from the system's packages.
find_program(Python3_EXECUTABLE python3 HINTS /usr/bin)
find_package(Python3 COMPONENTS Interpreter)
set(all_folders gn_node gn_rpc gn_transport gn_storage gn_overlay gn_base)
set(tests_dir ${PROJECT_SOURCE_DIR}/tests)

# Several hundred test programs are linked, and lld does that in a third of the time. It cannot read gcc's LTO objects.
if(NOT GN_LTO AND NOT CMAKE_CROSSCOMPILING)
    check_linker_flag(C -fuse-ld=lld GN_HAS_LLD)
endif()

# gn_development_program(NAME SOURCE...) adds a program that is not installed. Release builds compile it only on request.
function(gn_development_program name)
    add_executable(${name} ${ARGN})
    if(GN_PRESET MATCHES "^(release|debian)$")
        set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
    endif()
    if(GN_HAS_LLD AND NOT GN_LTO)
        target_link_options(${name} PRIVATE -fuse-ld=lld)
    endif()
endfunction()

# gn_test_program(NAME SOURCE LIBRARY...) builds an executable with gn_flags, _GNU_SOURCE and the test helpers.
function(gn_test_program name source)
    gn_development_program(${name} ${source})
    target_compile_definitions(${name} PRIVATE _GNU_SOURCE GN_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
    target_link_libraries(${name} PRIVATE gn_flags gn_test_support ${ARGN} gn_sodium)
    file(STRINGS ${source} forges REGEX "#include \"tests/support/quic_(forge|walk)")
    if(forges)
        target_link_libraries(${name} PRIVATE gn_quic_forge)
    endif()
    file(STRINGS ${source} has_walk_app REGEX "#include \"tests/support/quic_walk_app")
    if(has_walk_app)
        target_link_libraries(${name} PRIVATE gn_quic_walk_app)
    endif()
    file(STRINGS ${source} is_hostile REGEX "#include \"tests/support/hostile_peer")
    if(is_hostile)
        target_link_libraries(${name} PRIVATE gn_hostile_peer)
    endif()
    # Tests are linked without LTO to save build time, unless they use cli, which has only LTO objects. Benchmarks
    # keep LTO, so that they measure the code as it is shipped.
    if(GN_LTO AND NOT name MATCHES "^bench_" AND NOT "${ARGN}" MATCHES "gn_cli")
        target_link_options(${name} PRIVATE -fno-lto)
    endif()
    # Optimising a test's own code takes longer than running that code.
    if(NOT GN_FUZZ AND (CMAKE_BUILD_TYPE STREQUAL "Debug" OR NOT name MATCHES "^bench_"))
        set_property(SOURCE ${source} APPEND PROPERTY COMPILE_OPTIONS -O0 -U_FORTIFY_SOURCE -fno-lto)
    endif()
    # The tests use small 64-bit values as sizes. A property of the source takes precedence over gn_flags.
    if(CMAKE_SIZEOF_VOID_P EQUAL 4)
        set_property(SOURCE ${source} APPEND PROPERTY COMPILE_OPTIONS -Wno-conversion)
    endif()
    # Fuzz targets may ignore return values, because errors are expected for random input.
    if(name MATCHES "^fuzz_")
        target_compile_options(${name} PRIVATE -Wno-unused-result)
    endif()
endfunction()

# gn_libraries(OUT SOURCE) sets OUT to the libraries for SOURCE. node, rpc, sim and cli are linked only if SOURCE needs them.
function(gn_libraries out source)
    set(libraries ${all_folders})
    file(STRINGS ${source} node REGEX "#include \"node/")
    file(STRINGS ${source} rpc REGEX "#include \"rpc/")
    file(STRINGS ${source} sim REGEX "#include \"(sim|tests/support/sim_)")
    if(sim)
        list(PREPEND libraries gn_sim)
    endif()
    if(NOT node)
        list(REMOVE_ITEM libraries gn_node)
    endif()
    if(NOT node AND NOT rpc)
        list(REMOVE_ITEM libraries gn_rpc)
    endif()
    file(STRINGS ${source} cli REGEX "#include \"cli/")
    if(cli)
        list(PREPEND libraries gn_cli)
    endif()
    set(${out} ${libraries} PARENT_SCOPE)
endfunction()

# gn_test_name(OUT KIND SOURCE) derives a test's name. For example, tests/unit/base/test_heap.c becomes unit_base_heap.
function(gn_test_name out kind source)
    file(RELATIVE_PATH name ${tests_dir}/${kind} ${source})
    string(REGEX REPLACE "\\.[a-z]+$" "" name ${name})
    string(REGEX REPLACE "(^|/)(test|fuzz|bench)_" "\\1" name ${name})
    string(REPLACE "/" "_" name ${name})
    set(${out} ${kind}_${name} PARENT_SCOPE)
endfunction()

# GN_TEST_WRAPPER runs every test program and the program under test through a script, for example to use valgrind.
set(GN_TEST_WRAPPER "" CACHE FILEPATH "A script that runs its arguments as a command")
set(program ${PROJECT_BINARY_DIR}/ghostnet)
if(GN_TEST_WRAPPER)
    set(program ${PROJECT_BINARY_DIR}/wrapped/ghostnet)
    file(WRITE ${program} "#!/bin/sh\nexec '${GN_TEST_WRAPPER}' '${PROJECT_BINARY_DIR}/ghostnet' \"$@\"\n")
    file(CHMOD ${program} PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE)
endif()

set(test_environment
    "ASAN_OPTIONS=abort_on_error=1:detect_leaks=1:strict_string_checks=1:detect_stack_use_after_return=1:handle_sigill=1"
    "UBSAN_OPTIONS=print_stacktrace=1" "TSAN_OPTIONS=second_deadlock_stack=1"
    "PYTHONDONTWRITEBYTECODE=" # Otherwise, each of several hundred cases would compile the tests' modules again.
    "GN_PROGRAM=${program}"
    "GN_BUILD_DIR=${PROJECT_BINARY_DIR}" "GN_SOURCE_DIR=${PROJECT_SOURCE_DIR}" "GN_PRESET=${GN_PRESET}")
if(GN_PRESET STREQUAL "dev") # The other builds, including the one with sanitizers, try all mutations.
    list(APPEND test_environment GN_FUZZ_RUNS=200)
endif()

# Only `./dev test --all` runs these tests.
string(JOIN "|" extended_tests
    # They need more than the plain build.
    "lint_.*" "nat_.*" "world_revert_.*" "sim_(compilers|lock_rules|mutants|report)" "e2e_javascript" "interop_quic_peers"
    # They are long variants or further seeds of other tests.
    "unit_node_spaces_(lenders|parts)" "step_gossip_workloads" "step_swarm_(merge|rejoin|sizes|trouble)" "world_(plan_.*|fleet|history|sweep_long)"
    "sim_(attack|cli|experiments|fresh|groups|idle|plan|rehearsal|replay|scenarios|sealed|shards|slow_member|streams|verdict|workloads)")

# CI has no time for these extended tests. Each repeats a test that CI runs with further seeds, or tests the tests themselves.
string(JOIN "|" long_tests "world_plan_.*_ten_seeds" "world_sweep_long" "sim_(fresh|lock_rules|mutants)")

# With sanitizers, only `./dev soak` has time for these tests. The plain build runs them.
string(JOIN "|" soak_tests "sim_(attack|scenarios)" "world_fleet" "world_plan_(wait_covers_more_than_32_members|poll_finds_moved_members)")

# gn_register(NAME LABEL TIMEOUT COMMAND...) adds a test. Exit code 77 marks the test as skipped.
function(gn_register name label timeout)
    set(command ${ARGN})
    if(TARGET ${ARGV3})
        list(TRANSFORM command REPLACE ".+" "$<TARGET_FILE:${ARGV3}>" AT 0)
        list(PREPEND command ${GN_TEST_WRAPPER})
    endif()
    set(environment ${test_environment})
    if(label STREQUAL "sim") # This check costs 25% of a simulation's time. Unit and step tests still use it.
        list(TRANSFORM environment REPLACE "after_return=1" "after_return=0")
    endif()
    if(label STREQUAL "e2e") # `./dev races` judges the reports of the thread sanitizer.
        list(TRANSFORM environment APPEND ":exitcode=0:log_path=${PROJECT_BINARY_DIR}/race" REGEX "^TSAN_OPTIONS=")
    endif()
    if(CMAKE_CROSSCOMPILING) # An emulator is about ten times slower.
        math(EXPR timeout "${timeout} * 10")
    endif()
    if(name MATCHES "^(${extended_tests})$")
        if(NOT GN_ALL_TESTS)
            return()
        endif()
        list(APPEND label extended)
    endif()
    if(name MATCHES "^(${long_tests})$")
        list(APPEND label long)
    endif()
    if(GN_SANITIZE AND name MATCHES "^(${soak_tests})$")
        list(APPEND label soak)
    endif()
    add_test(NAME ${name} COMMAND ${command})
    set_tests_properties(${name} PROPERTIES LABELS "${label}" TIMEOUT ${timeout} SKIP_RETURN_CODE 77
        ENVIRONMENT "${environment}")
endfunction()

# gn_scripts(KIND TIMEOUT) registers every shell and Python script in tests/KIND as a test.
function(gn_scripts kind timeout)
    file(GLOB scripts CONFIGURE_DEPENDS ${tests_dir}/${kind}/*.sh ${tests_dir}/${kind}/*.py)
    foreach(script IN LISTS scripts)
        cmake_path(GET script FILENAME file)
        if(file MATCHES "^(lib|_)")
            continue()
        endif()
        gn_test_name(name ${kind} ${script})
        if(script MATCHES "\\.py$")
            gn_register(${name} ${kind} ${timeout} ${Python3_EXECUTABLE} ${script})
            if(kind STREQUAL "e2e" OR name MATCHES "^(sim_whole|sim_turn_costs|lint_tidy)$") # tests/runner asks these for their cases.
                set_property(TEST ${name} APPEND PROPERTY LABELS cases)
            endif()
        else()
            gn_register(${name} ${kind} ${timeout} bash ${script})
        endif()
    endforeach()
endfunction()

gn_third(gn_cmocka cmocka)

# The test helpers form a static library, so a test links only the helpers that it uses.
file(GLOB_RECURSE support CONFIGURE_DEPENDS ${tests_dir}/support/*.c)
list(FILTER support EXCLUDE REGEX "/(fuzz_main|hostile_peer|quic_forge|quic_walk_app)\\.c$")
if(support)
    add_library(gn_test_support STATIC EXCLUDE_FROM_ALL ${support})
    target_compile_definitions(gn_test_support PRIVATE _GNU_SOURCE)
    target_link_libraries(gn_test_support PRIVATE gn_flags)
    target_include_directories(gn_test_support SYSTEM PUBLIC
        $<TARGET_PROPERTY:gn_node,INTERFACE_INCLUDE_DIRECTORIES> $<TARGET_PROPERTY:gn_cmocka,INTERFACE_INCLUDE_DIRECTORIES>)
    if(CMAKE_CROSSCOMPILING) # gn_register multiplies the timeouts by the same factor.
        target_compile_definitions(gn_test_support PRIVATE GN_TEST_SLOWDOWN=10U)
    endif()
else()
    add_library(gn_test_support INTERFACE)
endif()

# This helper replaces functions of ngtcp2, so it must not be part of that library.
add_library(gn_quic_forge OBJECT EXCLUDE_FROM_ALL ${tests_dir}/support/quic_forge.c)
target_compile_definitions(gn_quic_forge PRIVATE _GNU_SOURCE)
target_link_libraries(gn_quic_forge PRIVATE gn_flags gn_transport)
if(TARGET gn_quic_library)
    target_link_options(gn_quic_forge INTERFACE LINKER:--wrap=ngtcp2_conn_encode_local_transport_params,--wrap=ngtcp2_crypto_encrypt_cb
        LINKER:--wrap=ngtcp2_conn_writev_stream_versioned,--wrap=ngtcp2_conn_del)
endif()

add_library(gn_quic_walk_app OBJECT EXCLUDE_FROM_ALL ${tests_dir}/support/quic_walk_app.c)
target_compile_definitions(gn_quic_walk_app PRIVATE _GNU_SOURCE)
target_link_libraries(gn_quic_walk_app PRIVATE gn_flags gn_transport)
foreach(function qport_open qport_ref qport_close quic_now quic_pump quic_schedule udp_bound udp_flush)
    target_link_options(gn_quic_walk_app INTERFACE LINKER:--wrap=gn_uv_${function})
endforeach()

add_library(gn_hostile_peer OBJECT EXCLUDE_FROM_ALL ${tests_dir}/support/hostile_peer.c)
target_compile_definitions(gn_hostile_peer PRIVATE _GNU_SOURCE)
target_link_libraries(gn_hostile_peer PRIVATE gn_flags gn_transport)
foreach(function qstream_new qstream_append qstream_lend qstream_wake qstream_take qwindow_consumed)
    target_link_options(gn_hostile_peer INTERFACE LINKER:--wrap=gn_${function})
endforeach()

file(GLOB fuzz_sources CONFIGURE_DEPENDS ${tests_dir}/fuzz/fuzz_*.c)
if(GN_FUZZ)
    foreach(source IN LISTS fuzz_sources)
        gn_test_name(name fuzz ${source})
        gn_libraries(libraries ${source})
        gn_test_program(${name} ${source} ${libraries})
        target_link_options(${name} PRIVATE -fsanitize=fuzzer)
    endforeach()
    return()
endif()

# Without libFuzzer, each fuzz target replays its corpus and then a fixed sequence of mutations.
add_library(gn_fuzz_main OBJECT EXCLUDE_FROM_ALL ${tests_dir}/support/fuzz_main.c)
target_compile_definitions(gn_fuzz_main PRIVATE _GNU_SOURCE)
target_link_libraries(gn_fuzz_main PRIVATE gn_flags)
foreach(source IN LISTS fuzz_sources)
    gn_test_name(name fuzz ${source})
    gn_libraries(libraries ${source})
    gn_test_program(${name} ${source} gn_fuzz_main ${libraries})
    string(REGEX REPLACE "^fuzz_" "" corpus ${name})
    gn_register(${name} fuzz-replay 120 ${name} ${tests_dir}/fuzz/corpus/${corpus})
endforeach()

add_custom_target(unit_tests)
foreach(folder base overlay storage transport rpc node sim cli)
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${tests_dir}/unit/${folder}/test_*.c)
    foreach(source IN LISTS sources)
        gn_test_name(name unit ${source})
        gn_test_program(${name} ${source} gn_${folder} gn_cmocka)
        gn_register(${name} unit 180 ${name})
        add_dependencies(unit_tests ${name})
    endforeach()
endforeach()

file(GLOB sources CONFIGURE_DEPENDS ${tests_dir}/step/test_*.c)
foreach(source IN LISTS sources)
    gn_test_name(name step ${source})
    gn_test_program(${name} ${source} gn_storage gn_transport gn_overlay gn_base gn_cmocka)
    gn_register(${name} step 300 ${name})
endforeach()

# Each folder in examples/ that contains C files is built as one program with the folder's name.
add_custom_target(examples)
file(GLOB folders CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/examples/*)
foreach(folder IN LISTS folders)
    file(GLOB sources CONFIGURE_DEPENDS ${folder}/*.c)
    if(sources)
        cmake_path(GET folder FILENAME name)
        gn_development_program(${name} ${sources})
        add_dependencies(examples ${name})
        target_compile_definitions(${name} PRIVATE _GNU_SOURCE)
        target_link_libraries(${name} PRIVATE gn_flags ${all_folders} gn_uv gn_jansson)
        if(GN_LTO AND NOT name STREQUAL "conformance-server") # The HTTP benchmarks measure that program.
            target_link_options(${name} PRIVATE -fno-lto)
        endif()
    endif()
endforeach()

if(NOT GN_ALL_TESTS)
    return()
endif()

file(GLOB sources CONFIGURE_DEPENDS ${tests_dir}/sim/test_*.c)
foreach(source IN LISTS sources)
    gn_test_name(name sim ${source})
    gn_test_program(${name} ${source} gn_sim gn_cmocka)
    gn_register(${name} sim 600 ${name})
endforeach()
# These plans reproduce fixed bugs, and are small enough for sanitizer builds. --force is needed because other builds wrote them.
file(GLOB plans CONFIGURE_DEPENDS ${tests_dir}/sim/plans/*.plan)
foreach(plan IN LISTS plans)
    cmake_path(GET plan STEM name)
    string(REPLACE "-" "_" name ${name})
    gn_register(sim_plan_${name} sim 120 ${program} sim replay --force -q ${plan})
endforeach()
if(NOT GN_SANITIZE AND NOT GN_COVERAGE)
    gn_scripts(sim 900)
endif()

include(GnWorldTests)

file(GLOB sources CONFIGURE_DEPENDS ${tests_dir}/e2e/test_*.c)
foreach(source IN LISTS sources)
    gn_test_name(name e2e ${source})
    gn_test_program(${name} ${source} ${all_folders} gn_cmocka)
    gn_register(${name} e2e 300 ${name})
endforeach()
gn_scripts(e2e 300)
gn_scripts(conformance 120)
gn_scripts(interop 120)
if(NOT GN_SANITIZE AND NOT GN_COVERAGE)
    gn_scripts(lint 1200)
    gn_register(lint_reference lint 120 ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/scripts/reference.py --check)
    gn_scripts(nat 300)
    file(GLOB sources CONFIGURE_DEPENDS ${tests_dir}/nat/*.c)
    foreach(source IN LISTS sources)
        gn_test_name(name nat ${source})
        gn_test_program(${name} ${source} gn_transport gn_uv)
    endforeach()
endif()

file(GLOB sources CONFIGURE_DEPENDS ${tests_dir}/conformance/test_*.c)
foreach(source IN LISTS sources)
    gn_test_name(name conformance ${source})
    gn_test_program(${name} ${source} gn_transport gn_cmocka)
    gn_register(${name} conformance 120 ${name})
endforeach()

file(GLOB sources CONFIGURE_DEPENDS ${tests_dir}/bench/bench_*.c)
foreach(source IN LISTS sources)
    gn_test_name(name bench ${source})
    gn_libraries(libraries ${source})
    gn_test_program(${name} ${source} ${libraries})
endforeach()
