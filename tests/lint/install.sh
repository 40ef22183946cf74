#!/usr/bin/env bash
# install.sh - what is installed can be used: a program outside of the tree builds with pkg-config, against the shared and
# the static library, and runs. Only the public headers are installed.
set -euo pipefail
build=${GN_BUILD_DIR:-build/dev}
tmp=$(mktemp -d)
trap 'jobs -p | xargs -r kill || :; rm -rf "$tmp"' EXIT

cmake --install "$build" --prefix "$tmp/usr" >"$tmp/install.log" || { cat "$tmp/install.log"; exit 1; }
for file in man/man1/ghostnet.1 man/man1/ghostnet-kv-put.1 man/man3/gn_peer_new.3 man/man5/ghostnet-config.5 bash-completion/completions/ghostnet; do
    [ -s "$tmp/usr/share/$file" ] || { echo "share/$file is not installed"; exit 1; }
done
diff -r "${GN_SOURCE_DIR:-.}/include" "$tmp/usr/include" || { echo "the installed headers differ from those in include/"; exit 1; }

cat >"$tmp/user.c" <<'C'
#include <ghostnet/web.h>
#include <stdio.h>

int main(void)
{
    struct gn_addr addr;
    return gn_addr_parse(&addr, "short", 5) == GN_E_INVALID && puts(gn_err_text(GN_E_INVALID)) >= 0 ? 0 : 1;
}
C

export PKG_CONFIG_PATH
PKG_CONFIG_PATH=$(dirname "$(find "$tmp/usr" -name ghostnet.pc)")
pc() { pkg-config "$@" ghostnet; } # it finds what lies beside it, wherever that was installed

# shellcheck disable=SC2046
gcc -std=c11 -o "$tmp/shared" "$tmp/user.c" $(pc --cflags --libs)
LD_LIBRARY_PATH=$(dirname "$PKG_CONFIG_PATH") "$tmp/shared"
readelf -d "$tmp/shared" | grep -q 'libghostnet.so.1' || { echo "the soname is not libghostnet.so.1"; exit 1; }

mkdir "$tmp/static"
cp "$(dirname "$PKG_CONFIG_PATH")/libghostnet.a" "$tmp/static/"
# shellcheck disable=SC2046
gcc -std=c11 -o "$tmp/alone" "$tmp/user.c" $(pc --cflags) "$tmp/static/libghostnet.a" $(pkg-config --libs libsodium) -pthread
"$tmp/alone"

# the programs of the guide, as they stand there
from_guide() { # NAME: the one that begins with its name
    sed -n "/^\/\* $1\.c: /,/^\`\`\`\$/{/^\`\`\`/d;p}" "${GN_SOURCE_DIR:-.}/docs/library/README.md" >"$tmp/$1.c"
}
from_guide peer
# shellcheck disable=SC2046
gcc -std=c11 -Wall -Wextra -Werror -o "$tmp/peer" "$tmp/peer.c" $(pc --cflags --libs)
node() { "$tmp/usr/bin/ghostnet" --data-dir "$tmp/node" "$@"; }
"$tmp/usr/bin/ghostnet" run --data-dir "$tmp/node" --listen 127.0.0.1:0 >"$tmp/ready" 2>"$tmp/log" &
until [ -s "$tmp/ready" ]; do kill -0 $!; sleep 0.05; done
key=$(cd "$tmp" && LD_LIBRARY_PATH=$(dirname "$PKG_CONFIG_PATH") ./peer "$(node id | head -n 1)" | cut -d ' ' -f 3)
[ "$(node get "$key")" = hello ] || { echo "the peer of docs/library/README.md has left no value"; exit 1; }
kill $!
wait $!

from_guide hello
# shellcheck disable=SC2046
gcc -std=gnu11 -Wall -Wextra -Werror -o "$tmp/hello" "$tmp/hello.c" $(pc --cflags --libs) $(pkg-config --cflags --libs libuv)
cat >"$tmp/cert.c" <<'C'
#include <ghostnet/tls.h>

int main(int argc, char **argv)
{
    static const char *const names[] = {"127.0.0.1"};
    struct gn_tls_cert cert;
    if (argc != 3 || gn_os_cert_keep(&cert, gn_alloc_default(), argv[1], argv[2], names, 1))
        return 1;
    gn_tls_cert_fini(&cert);
    return 0;
}
C
# shellcheck disable=SC2046
gcc -std=c11 -o "$tmp/cert" "$tmp/cert.c" $(pc --cflags --libs)
export LD_LIBRARY_PATH
LD_LIBRARY_PATH=$(dirname "$PKG_CONFIG_PATH")
"$tmp/cert" "$tmp/cert.pem" "$tmp/key.pem"
says_it() { [ "$(curl -s --cacert "$tmp/cert.pem" "$scheme://$(cat "$tmp/url")")" = hello ]; }
says_hello() { # SCHEME [FILE...]
    scheme=$1
    shift
    : >"$tmp/url"
    "$tmp/hello" "$@" >"$tmp/url" &
    until [ -s "$tmp/url" ]; do kill -0 $!; sleep 0.05; done
    says_it || { echo "the program of docs/library/README.md does not say hello over $scheme"; exit 1; }
    if [ "$scheme" = https ]; then # the certificate is renewed: a client that trusts the new one alone is served
        rm "$tmp/cert.pem" "$tmp/key.pem"
        "$tmp/cert" "$tmp/cert.pem" "$tmp/key.pem"
        ! says_it || { echo "curl takes a certificate that it does not know"; exit 1; }
        kill -HUP $!
        until says_it; do kill -0 $!; sleep 0.05; done
    fi
    kill $!
    wait $!
}
says_hello http
says_hello https "$tmp/cert.pem" "$tmp/key.pem"

cp "${GN_SOURCE_DIR:-.}/examples/quic-echo/quic_echo.c" "$tmp/"
# shellcheck disable=SC2046
gcc -Wall -Wextra -Werror -o "$tmp/quic-echo" "$tmp/quic_echo.c" $(pc --cflags --libs) $(pkg-config --cflags --libs libuv)
: >"$tmp/url"
"$tmp/quic-echo" server 127.0.0.1:0 "$tmp/cert.pem" "$tmp/key.pem" 2>"$tmp/url" &
until [ -s "$tmp/url" ]; do kill -0 $!; sleep 0.05; done
[ "$("$tmp/quic-echo" client 127.0.0.1 "$(cut -d ' ' -f 2 "$tmp/url")" "$tmp/cert.pem" hello)" = hello ] ||
    { echo "examples/quic-echo does not return its message"; exit 1; }
kill $!

mkdir "$tmp/project"
cp "$tmp/hello.c" "$tmp/project/"
sed -n '/^```cmake$/,/^```$/{/^```/d;p}' "${GN_SOURCE_DIR:-.}/docs/library/README.md" >"$tmp/project/CMakeLists.txt"
{ cmake -S "$tmp/project" -B "$tmp/project/build" -DCMAKE_PREFIX_PATH="$tmp/usr" -G Ninja && cmake --build "$tmp/project/build"; } \
    >"$tmp/cmake.log" 2>&1 || { cat "$tmp/cmake.log"; exit 1; }
cp "$tmp/project/build/hello" "$tmp/hello"
says_hello http

echo "the installed library works, shared and static"
