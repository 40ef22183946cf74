/* node/system/name_service.h - the advice that follows a message about an unknown host, user or group. */
#ifndef GN_NODE_SYSTEM_NAME_SERVICE_H
#define GN_NODE_SYSTEM_NAME_SERVICE_H

/* The static program cannot load the modules of /etc/nsswitch.conf. See packaging/static.c. */
#ifdef GN_STATIC
#define GN_NAME_SERVICE_ADVICE ". Names from mDNS or LDAP require the Debian package or the tarball"
#else
#define GN_NAME_SERVICE_ADVICE ""
#endif

#endif
