# GnReport.cmake - the page of the simulator's reports: sim/report/page/ becomes one document, compiled into the program.
#
# Run as a script it writes OUT, the page before and behind the place for the data. Style and script are put inside, and the
# content security policy names their hashes, so that a browser runs nothing else.
if(NOT CMAKE_SCRIPT_MODE_FILE)
    file(GLOB files CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/sim/report/page/*)
    set(assets ${PROJECT_BINARY_DIR}/report_page.c)
    add_custom_command(OUTPUT ${assets}
        COMMAND ${CMAKE_COMMAND} -DOUT=${assets} -DFROM=${PROJECT_SOURCE_DIR}/sim/report/page -P ${CMAKE_CURRENT_LIST_FILE}
        DEPENDS ${files} ${CMAKE_CURRENT_LIST_FILE}
        COMMENT "Embedding the page of reports" VERBATIM)
    target_sources(gn_cli PRIVATE ${assets})
    set_property(SOURCE ${assets} APPEND PROPERTY COMPILE_DEFINITIONS _GNU_SOURCE)
    return()
endif()

# 'sha256-...' of a text, in base64.
function(hash_of out text)
    set(digits ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/)
    string(SHA256 hex "${text}")
    set(base64 "")
    foreach(at RANGE 0 63 3) # three hex digits are two of base64
        string(SUBSTRING "${hex}00" ${at} 3 three)
        math(EXPR high "0x${three} >> 6")
        math(EXPR low "0x${three} & 63")
        string(SUBSTRING ${digits} ${high} 1 high)
        string(SUBSTRING ${digits} ${low} 1 low)
        string(APPEND base64 "${high}${low}")
    endforeach()
    string(SUBSTRING "${base64}" 0 43 base64)
    set(${out} "'sha256-${base64}='" PARENT_SCOPE)
endfunction()

file(READ ${FROM}/report.html page)
file(READ ${FROM}/report.css style)
file(READ ${FROM}/report.js script)
hash_of(style_hash "${style}")
hash_of(script_hash "${script}")
string(REPLACE "style-src 'self'" "style-src ${style_hash}" page "${page}")
string(REPLACE "script-src 'self'" "script-src ${script_hash}" page "${page}")
string(REPLACE "<link rel=\"stylesheet\" href=\"report.css\">" "<style>${style}</style>" page "${page}")
string(REPLACE "<script type=\"module\" src=\"report.js\">" "<script type=\"module\">${script}" page "${page}")

set(place "<script type=\"application/json\" id=\"data\">")
string(FIND "${page}" "${place}" at)
string(LENGTH "${place}" length)
math(EXPR at "${at} + ${length}")
string(SUBSTRING "${page}" 0 ${at} before)
string(SUBSTRING "${page}" ${at} -1 behind)
set(arrays "")
foreach(part before behind)
    string(HEX "${${part}}" hex)
    string(REGEX REPLACE "(................................................................)" "\\1\n" hex "${hex}")
    string(REGEX REPLACE "([0-9a-f][0-9a-f])" "0x\\1," hex "${hex}")
    string(APPEND arrays "static const uint8_t ${part}[] = {\n${hex}\n};\n")
endforeach()
file(WRITE ${OUT} "/* made by cmake/GnReport.cmake */\n#include \"cli/sim/report.h\"\n\n${arrays}\n"
    "const struct gn_slice gn_cli_sim_report_page[2] = {{before, sizeof before}, {behind, sizeof behind}};\n")
