/* rpc/api/whole.h - the reason that a replica reports as `behind` while it may show parts of batches. */
#ifndef GN_RPC_API_WHOLE_H
#define GN_RPC_API_WHOLE_H

#define GN_API_SPACE_PARTS "a large sync has delivered only parts of its batches so far"

#endif
