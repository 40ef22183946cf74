# Builds the static programs and the wheels of a tag, and keeps them as artifacts. docs/RELEASING.md describes the publication.
name: Release
on:
  push:
    tags: ['v*']
permissions:
  contents: read
jobs:
  static-and-wheel:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      matrix:
        arch: [amd64, arm64]
    container:
      image: debian:12
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: ./dev package wheel ${{ matrix.arch }} # This command also writes the static program.
      - uses: actions/upload-artifact@v4
        with:
          name: ghostnet-${{ matrix.arch }}
          if-no-files-found: error
          path: |
            build/static/
            build/wheel/
