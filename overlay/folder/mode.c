/* overlay/folder/mode.c - compares and encodes the GN_FOLDER_MODE_* bits of a path. */
#include "overlay/folder/mode.h"

bool gn_folder_mode_is_protected(unsigned mode)
{
    return (mode & GN_FOLDER_MODE_PRIVATE) == GN_FOLDER_MODE_PROTECTED;
}

uint8_t gn_folder_mode_complete(unsigned bits)
{
    return (uint8_t)(bits & GN_FOLDER_MODE_NO_GROUP ? bits | GN_FOLDER_MODE_PROTECTED : bits);
}

uint8_t gn_folder_mode_encode(uint8_t mode)
{
    return (uint8_t)(mode & GN_FOLDER_MODE_NO_GROUP ? mode & ~GN_FOLDER_MODE_PROTECTED : mode);
}

uint8_t gn_folder_mode_change(uint8_t old, uint8_t mode)
{
    return (uint8_t)(old & ~mode & GN_FOLDER_MODE_PROTECTED ? mode | GN_FOLDER_MODE_UNPROTECT : mode);
}

bool gn_folder_mode_fits(uint8_t actual, uint8_t wanted)
{
    return actual == wanted || actual == (wanted | GN_FOLDER_MODE_PROTECTED);
}
