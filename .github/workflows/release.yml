# Builds the static programs and the wheels of a tag, and attaches them to a draft release. docs/RELEASING.md describes the publication.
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
      - uses: actions/checkout@v6
      - uses: mamba-org/setup-micromamba@v2 # With micromamba, ./dev installs GCC and CMake.
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: ./dev package wheel ${{ matrix.arch }} # This command also writes the static program.
      - uses: actions/upload-artifact@v7
        with:
          name: ghostnet-${{ matrix.arch }}
          if-no-files-found: error
          path: |
            build/static/
            build/wheel/
  draft-release:
    needs: static-and-wheel
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - run: mv wheel/* static/ && cd static && sha256sum -- * >../SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "$GITHUB_REF_NAME" --notes 'See CHANGELOG.md.' static/* SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
