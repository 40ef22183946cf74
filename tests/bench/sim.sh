#!/usr/bin/env bash
# tests/bench/sim.sh - the simulator: events a second, times real time, bytes a node. ./dev bench sim [--json] [NODES...] [whole]
# apt: python3
# all: 3 x 1000 100000
# release: 45f50abf
#
# The speed with 1,000 nodes is also given as a ratio to that release, and the benchmark fails if the ratio is below 0.8.
# GN_OLD_PROGRAM can name another program, which must have been built with the same options.
#
# With GN_PEERSIM, the Java class path of PeerSim with its Kademlia module, both also do the same job, in turn. PeerSim is
# in no distribution; from a copy of github.com/leonrinkel/peersim-kademlia at 0a3b68f, with a JDK:
#     javac -nowarn -cp 'app/libs/*' -d classes $(find app/src -name '*.java')
#     GN_PEERSIM="$PWD/classes:$PWD/app/libs/jep-2.3.0.jar:$PWD/app/libs/djep-1.0.0.jar"
set -euo pipefail
exec python3 tests/bench/sim.py "$@"
