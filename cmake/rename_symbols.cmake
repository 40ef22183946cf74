# rename_symbols.cmake - gives the prefix ghostnet_ to each symbol of ARCHIVE that LIBRARY defines. NM and OBJCOPY name the tools.
#
# Hidden visibility has no effect within one link. Without the new names, a program that links libghostnet.a and another
# version of ngtcp2 would use one of the two copies for both.

execute_process(COMMAND ${NM} --extern-only --defined-only --portability ${LIBRARY} OUTPUT_VARIABLE table COMMAND_ERROR_IS_FATAL ANY)
# Names that begin with an underscore belong to the compiler.
string(REGEX MATCHALL "\n[A-Za-z][A-Za-z0-9_]* " symbols "${table}")
list(TRANSFORM symbols REPLACE "\n(.*) " "\\1 ghostnet_\\1\n")
list(REMOVE_DUPLICATES symbols)
file(WRITE ${ARCHIVE}.renamed ${symbols})
execute_process(COMMAND ${OBJCOPY} --redefine-syms=${ARCHIVE}.renamed ${ARCHIVE} COMMAND_ERROR_IS_FATAL ANY)
