/* base/log.h - structured logging. An event consists of a name and typed fields, and a sink adds the time and writes
 * it.
 *
 * The levels are:
 *   error  A person must take action.
 *   warn   Something unusual happened and was handled.
 *   info   A component started, stopped or changed state.
 *   debug  Details about individual messages.
 *
 * Fields hold ids, addresses, numbers and short strings. Never log secret keys or payloads. A struct gn_log borrows
 * its sink, and may be used from several threads only if the sink is thread-safe.
 */
#ifndef GN_BASE_LOG_H
#define GN_BASE_LOG_H

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/log_event.h>
#include <ghostnet/types.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/id.h"

#endif
