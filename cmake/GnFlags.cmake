# GnFlags.cmake - defines the target gn_flags, which holds the compiler and linker flags for all of ghostnet's files.

# The sources are C23. The public headers also compile as C99 and C++11, so programs can choose their own standard.
set(oldest_GNU 16)
set(oldest_Clang 22)
if(CMAKE_C_COMPILER_VERSION VERSION_LESS "${oldest_${CMAKE_C_COMPILER_ID}}")
    message(FATAL_ERROR "ghostnet requires GCC ${oldest_GNU} or Clang ${oldest_Clang}, but ${CMAKE_C_COMPILER} has version "
        "${CMAKE_C_COMPILER_VERSION}.")
endif()
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
if(PROJECT_IS_TOP_LEVEL)
    set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
    if(NOT CMAKE_BUILD_TYPE)
        set(CMAKE_BUILD_TYPE RelWithDebInfo)
        set(CMAKE_C_FLAGS_RELWITHDEBINFO "-O2 -g")
    endif()
endif()

include(CheckCCompilerFlag)
include(CheckLinkerFlag)

# gn_link_options_if_supported(TARGET SCOPE OPTION...) adds each option that the linker accepts.
function(gn_link_options_if_supported target scope)
    foreach(option IN LISTS ARGN)
        string(MAKE_C_IDENTIFIER GN_HAS${option} known)
        check_linker_flag(C ${option} ${known})
        if(${known})
            target_link_options(${target} ${scope} ${option})
        endif()
    endforeach()
endfunction()

add_library(gn_flags INTERFACE)
target_include_directories(gn_flags INTERFACE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/include)
if(PROJECT_IS_TOP_LEVEL OR GN_WERROR)
    target_compile_options(gn_flags INTERFACE
        -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion -Wstrict-prototypes -Wmissing-prototypes -Wvla
        -Wcast-qual -Wformat=2 -Wswitch-enum -Wnull-dereference)
    target_compile_definitions(gn_flags INTERFACE "GN_ERR_ATTRIBUTE=[[nodiscard]]")
endif()
target_compile_options(gn_flags INTERFACE
    -fno-common -fvisibility=default
    # Makes __FILE__ relative to the source root, so that failed assertions do not show paths of the build machine.
    -fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)
if(CMAKE_SIZEOF_VOID_P EQUAL 4)
    # Files may be larger than 2 GiB. No installed header has a type that depends on this definition.
    target_compile_definitions(gn_flags INTERFACE _FILE_OFFSET_BITS=64)
    # Vector types are passed only between static functions, so their calling convention does not matter.
    target_compile_options(gn_flags INTERFACE -Wno-psabi)
endif()
if(GN_WERROR)
    target_compile_options(gn_flags INTERFACE -Werror)
endif()
if(GN_SLOW_CHECKS)
    target_compile_definitions(gn_flags INTERFACE GN_SLOW_CHECKS)
endif()

if(GN_HARDEN)
    include(CheckPIESupported)
    check_pie_supported(LANGUAGES C)
    # _FORTIFY_SOURCE=3 needs support in the C library. A C library without support only warns.
    include(CheckCSourceCompiles)
    set(CMAKE_REQUIRED_FLAGS "-O2 -Werror -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3")
    check_c_source_compiles("#include <string.h>
        #if !defined __USE_FORTIFY_LEVEL || __USE_FORTIFY_LEVEL < 3
        #error level 3 is not known
        #endif
        int main(void) { return 0; }" GN_HAS_FORTIFY_3)
    unset(CMAKE_REQUIRED_FLAGS)
    foreach(flag -ftrivial-auto-var-init=zero -fcf-protection)
        string(MAKE_C_IDENTIFIER GN_HAS${flag} known)
        check_c_compiler_flag(${flag} ${known})
        if(${known})
            target_compile_options(gn_flags INTERFACE ${flag})
        endif()
    endforeach()
    target_compile_options(gn_flags INTERFACE -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=$<IF:$<BOOL:${GN_HAS_FORTIFY_3}>,3,2> -fstack-protector-strong
        -fstack-clash-protection -ffile-prefix-map=${PROJECT_SOURCE_DIR}/=)
    gn_link_options_if_supported(gn_flags INTERFACE -Wl,-z,relro -Wl,-z,now -Wl,-z,noexecstack)
endif()

# Fat LTO objects keep libghostnet.a usable for programs that are linked without LTO.
if(GN_LTO AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
    target_compile_options(gn_flags INTERFACE -flto=auto -ffat-lto-objects)
    target_link_options(gn_flags INTERFACE -flto=auto)
endif()
if(GN_TUNE)
    # By default, GCC clears and copies structs with `rep` instructions. Their startup cost of about 30 cycles adds up to 5% of
    # a simulation's time, so vector loops are used instead.
    set(GN_STRINGS vector_loop:1024:noalign,libcall:-1:noalign)
    check_c_compiler_flag(-mmemset-strategy=${GN_STRINGS} GN_HAS_STRINGS)
    if(GN_HAS_STRINGS)
        target_compile_options(gn_flags INTERFACE -mmemset-strategy=${GN_STRINGS} -mmemcpy-strategy=${GN_STRINGS})
        target_link_options(gn_flags INTERFACE -mmemset-strategy=${GN_STRINGS} -mmemcpy-strategy=${GN_STRINGS})
    endif()
endif()

if(GN_COVERAGE)
    # The counters are updated atomically, because worker threads also write them.
    target_compile_options(gn_flags INTERFACE --coverage -fprofile-update=atomic)
    target_link_options(gn_flags INTERFACE --coverage)
endif()

if(GN_SANITIZE)
    set(GN_SANITIZE_FLAGS -fsanitize=${GN_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer)
    target_compile_options(gn_flags INTERFACE ${GN_SANITIZE_FLAGS})
    target_link_options(gn_flags INTERFACE ${GN_SANITIZE_FLAGS})
endif()
if(GN_FUZZ)
    if(NOT CMAKE_C_COMPILER_ID MATCHES "Clang")
        message(FATAL_ERROR "GN_FUZZ requires clang. Use the preset 'fuzz'.")
    endif()
    target_compile_options(gn_flags INTERFACE -fsanitize=fuzzer-no-link)
endif()
