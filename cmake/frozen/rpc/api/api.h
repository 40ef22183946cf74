/* rpc/api/api.h - the interface between the control API and the node. Includes the headers of the main subjects.
 *
 * rpc/api/call.h describes the life cycle of a call, and rpc/api/ops.h lists the operations.
 */
#ifndef GN_RPC_API_API_H
#define GN_RPC_API_API_H

#include "rpc/api/call.h"
#include "rpc/api/dht.h"
#include "rpc/api/files.h"
#include "rpc/api/kv.h"
#include "rpc/api/metrics.h"
#include "rpc/api/node.h"
#include "rpc/api/ops.h"
#include "rpc/api/peers.h"
#include "rpc/api/streams.h"
#include "rpc/api/topics.h"

#endif
