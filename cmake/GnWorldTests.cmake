# GnWorldTests.cmake - builds tests/world into the program `world`, and registers its plans and sweeps as tests.

if(NOT COMMAND gn_world_program OR GN_HARDEN OR GN_LTO)
    return()
endif()

# gn_test_support is not linked, because it has its own replacements for system calls.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${tests_dir}/world/*.c)
gn_world_program(world ${sources} ${tests_dir}/support/mainline_model.c)
target_compile_definitions(world PRIVATE GN_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
set_property(SOURCE ${sources} APPEND PROPERTY COMPILE_OPTIONS $<$<CONFIG:Debug>:-O0>) # See gn_test_program.
if(GN_HAS_LLD) # Each reverted fix links this program again.
    target_link_options(world PRIVATE -fuse-ld=lld)
endif()

# Each plan once exposed a bug. The sweep is shorter under sanitizers, which make a run about three times slower.
file(GLOB world_plans CONFIGURE_DEPENDS ${tests_dir}/world/plans/*.plan)
foreach(plan IN LISTS world_plans)
    cmake_path(GET plan STEM name)
    string(REPLACE "-" "_" name ${name})
    gn_register(world_plan_${name} sim 300 world replay ${plan})
endforeach()

# A change of timing can hide a plan's fault from one seed, so the plain build replays the cheap plans with ten seeds.
# One seed of most plans in this list costs from 0.6 to 10 CPU seconds.
string(JOIN "|" costly_plans
    "fleet-.*" "wait-covers-more-than-32-members" "poll-finds-moved-members" "queue-.*" "power-cut-at-every-write"
    "folder-synced-too-early-after-two-rekeys" "relay-crashes-while-another-is-shunned" "mainline-several-unreachable-peers"
    "mainline-dead-volunteer" "bursts-over-unequal-lines" "burst-of-puts" "log-not-synced" "history-two-groups" "stale-after-split")
# The limit on traffic in this plan was measured with its own seed, and other seeds exceed that limit by up to 3%.
set(calibrated_plans "mainline-blocked-peer")
if(NOT GN_SANITIZE AND NOT GN_COVERAGE)
    file(GLOB world_plans CONFIGURE_DEPENDS ${tests_dir}/world/plans/*.plan ${tests_dir}/world/reverts/*.plan)
    foreach(plan IN LISTS world_plans)
        cmake_path(GET plan STEM stem)
        string(REPLACE "-" "_" name ${stem})
        if(NOT stem MATCHES "^(${costly_plans}|${calibrated_plans})$")
            gn_register(world_plan_${name}_ten_seeds sim 600 world replay --seeds 10 ${plan})
        endif()
    endforeach()
endif()

if(GN_SANITIZE)
    set(world_seeds 21-23)
else()
    set(world_seeds 1-2)
    gn_register(world_sweep_long sim 600 bash ${tests_dir}/world/determinism.sh $<TARGET_FILE:world> 3-12)
endif()
gn_register(world_sweep sim 600 bash ${tests_dir}/world/determinism.sh $<TARGET_FILE:world> ${world_seeds})
gn_register(world_rotation sim 300 world sweep 1-4 --rotate)
gn_register(world_history sim 300 world sweep 1-4 --history)
gn_register(world_queue sim 300 world sweep 8 --queue) # This seed has a backlog and a restore.
gn_register(world_disks sim 300 world sweep 1-2 --disks)
gn_register(world_fleet sim 600 world sweep 1-2 --fleet)

# Each patch undoes a fix, and one of ten seeds of the plan with the same name must then fail.
if(NOT GN_SANITIZE AND NOT GN_COVERAGE)
    file(GLOB world_reverts CONFIGURE_DEPENDS ${tests_dir}/world/reverts/*.patch)
    foreach(patch IN LISTS world_reverts)
        cmake_path(GET patch STEM stem)
        string(REPLACE "-" "_" name ${stem})
        gn_register(world_revert_${name} sim 600 ${Python3_EXECUTABLE} ${tests_dir}/world/reverts.py --saved ${PROJECT_BINARY_DIR} ${stem})
    endforeach()
endif()
