/* node/backup/notice.c - formats a notice of a backup or a restore. */
#include "node/backup/notice.h"

#include <stdarg.h>
#include <stdio.h>

void gn_backup_notice(const struct gn_backup_notices *to, const char *format, ...)
{
    char text[1024];
    va_list args;
    if (!to)
        return;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    to->say(to->data, text);
}
