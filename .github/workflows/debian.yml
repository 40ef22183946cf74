# Runs the two commands on both supported Debian releases. .ci/run has the slower tests.
name: Debian
on: [push, pull_request]
permissions:
  contents: read
jobs:
  demo-and-test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        release: [12, 13]
    container:
      image: debian:${{ matrix.release }}
      options: --privileged --init # The tests create network namespaces and mount small disks.
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v6
      - uses: mamba-org/setup-micromamba@v2 # With micromamba, ./dev installs GCC and CMake.
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: ./dev demo
      - run: ./dev test
