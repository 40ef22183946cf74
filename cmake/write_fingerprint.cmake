# write_fingerprint.cmake - writes the hash of the simulated sources in ROOT to OUT. OUT is not touched if it is up to date.
file(GLOB_RECURSE sources ${ROOT}/include/ghostnet/errors.h ${ROOT}/base/*.[ch] ${ROOT}/overlay/*.[ch]
    ${ROOT}/storage/*.[ch] ${ROOT}/sim/*.[ch] ${ROOT}/transport/*.[ch] ${ROOT}/rpc/*.[ch] ${ROOT}/node/*.[ch]
    ${ROOT}/sim/world/*.py ${ROOT}/bindings/python/ghostnet/*.py)
list(SORT sources)
set(all "")
foreach(source IN LISTS sources)
    file(SHA256 ${source} hash)
    file(RELATIVE_PATH name ${ROOT} ${source})
    string(APPEND all "${name} ${hash}\n")
endforeach()
string(SHA256 fingerprint "${all}")
string(SUBSTRING ${fingerprint} 0 12 fingerprint)
file(CONFIGURE OUTPUT ${OUT} CONTENT "#define GN_FINGERPRINT \"${fingerprint}\"\n")
