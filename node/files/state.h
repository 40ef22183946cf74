/* node/files/state.h - the modules of the file service. Only files.c and unit tests include this header. */
#ifndef GN_NODE_FILES_STATE_H
#define GN_NODE_FILES_STATE_H

#include "node/files/catalog/entries.h"
#include "node/files/catalog/folder_stats.h"
#include "node/files/fetch/download.h"
#include "node/files/files.h"
#include "node/files/serve/reader.h"
#include "node/files/serve/server.h"
#include "node/files/share/import.h"
#include "node/files/upkeep/copies.h"
#include "node/files/upkeep/quota.h"
#include "node/files/upkeep/verify.h"

struct gn_files {
    struct gn_files_env env;
    char *path;
    struct gn_group group;
    struct gn_alarm tick, settle, recheck;
    struct gn_transfer_buffers buffers;
    struct gn_list ops;
    /* Each module may call only the modules above it in this list. */
    struct gn_files_opens opens;
    struct gn_files_catalog *catalog;
    struct gn_files_entries entries;
    struct gn_files_relocator *relocator;
    struct gn_files_unsharer unsharer;
    struct gn_files_folder_stats *folder_stats;
    struct gn_files_parts *parts;
    struct gn_files_eviction *eviction;
    struct gn_files_download *download;
    struct gn_files_quota *quota;
    struct gn_files_verify *verify;
    struct gn_files_copies *copies;
    struct gn_files_server *server;
    struct gn_files_reader *reader;
    struct gn_files_import *import;

    struct gn_list listings; /* Listing calls that wait for the files to be rechecked. */
    bool closing;
};

#endif
