/* node/folders/db.h - presents a folder's LMDB database as the table of operations that the engine uses. */
#ifndef GN_NODE_FOLDERS_DB_H
#define GN_NODE_FOLDERS_DB_H

#include "overlay/folder/db.h"
#include "storage/folder/lmdb_folder.h"

/* Returns the operations for the thread that owns `db`. */
struct gn_folder_db gn_folders_db_writer(struct gn_lmdb_folder *db);
/* Returns `get` and `seek` for another thread, which must hold gn_lmdb_folder_lock while it uses them. */
struct gn_folder_db gn_folders_db_reader(struct gn_lmdb_folder *db);

#endif
