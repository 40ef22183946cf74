/* node/files/sensitive.c - the fixed list of sensitive names. */
#include "node/files/sensitive.h"

#include <string.h>

#include "base/path.h"
#include "overlay/folder/scan/ignore.h"

static const char patterns[] = ".git\n.git-credentials\n.ssh\n.aws\n.gnupg\n.netrc\n.pypirc\n.pgpass\n.kube\n"
                               ".env*\n!.env*.example\n!.env*.sample\n!.env*.template\n!.env*.dist\n"
                               "id_rsa*\nid_dsa*\nid_ecdsa*\nid_ed25519*\nssh_host_*_key\n!id_*.pub\n";

struct gn_slice gn_files_sensitive_patterns(void)
{
    return gn_slice_str(patterns);
}

bool gn_files_sensitive_has(const char *path)
{
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    /* Each match parses the list, so the other names are rejected first. */
    const bool may_match = name[0] == '.' || strncmp(name, "id_", 3) == 0 || strncmp(name, "ssh_", 4) == 0;
    /* The part file of a download named "env" starts with ".env.". */
    return may_match && !gn_path_is_part(name) &&
           gn_folder_ignore_match(gn_files_sensitive_patterns(), gn_slice_str(name), false);
}
