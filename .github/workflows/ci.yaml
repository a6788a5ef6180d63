name: CI

on:
  pull_request:
  push:
    branches: [main]
    tags: ["v*"]
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

jobs:
  # As a newcomer runs it: an ordinary user, and nothing is installed but Go.
  test:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: "1.26.x"
      - run: make test

  # The gate before a merge, which installs what it needs.
  gate:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --shm-size=4g
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # it builds the last release
      - uses: actions/setup-node@v4
        with:
          node-version: 22
      - run: git config --global --add safe.directory "$PWD" && .ci/run

  # The stages of make test-all, side by side. They install Debian's packages, and make mounts and network namespaces.
  stage:
    if: github.event_name != 'schedule'
    name: ${{ matrix.stage }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --shm-size=4g
    strategy:
      fail-fast: false
      matrix:
        stage: [checks, build-nocgo, unit, installations, long, vmtest, guesttest-unless-passed, disktest, nvmetest, realtest]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # tests build earlier releases
      - uses: ./.github/actions/prepare
      - run: make ${{ matrix.stage }}

  nightly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 340
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --shm-size=4g
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      - run: make test-full

  packages:
    if: startsWith(github.ref, 'refs/tags/v')
    needs: [test, gate, stage]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container:
      image: golang:1.26-bookworm # the program must run with the C library of Debian 12
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$PWD" && tools/apt-update && apt-get install --yes jq
      # The repository's variables IMAGE_REPOSITORY and SIDECAR_PREFIX give the chart its defaults.
      - env:
          REPOSITORY: ${{ vars.IMAGE_REPOSITORY }}
          SIDECAR_PREFIX: ${{ vars.SIDECAR_PREFIX }}
        run: |
          make packages image
          IMAGE=${REPOSITORY:+$REPOSITORY:${GITHUB_REF_NAME#v}} make chart
          mv bin/graven-image.tar "bin/packages/graven-image-$GITHUB_REF_NAME.tar"
          mv bin/graven-chart.tgz "bin/packages/graven-chart-$GITHUB_REF_NAME.tgz"
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: bin/packages

  release:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: packages
          path: bin/packages
      - name: Try the image
        run: |
          skopeo copy "oci-archive:bin/packages/graven-image-$GITHUB_REF_NAME.tar" "docker-daemon:graven:$GITHUB_REF_NAME"
          docker run --rm "graven:$GITHUB_REF_NAME" version
          docker save "graven:$GITHUB_REF_NAME" | gzip >"bin/packages/graven-image-$GITHUB_REF_NAME.tar.gz"
      - name: Push the image
        if: vars.IMAGE_REPOSITORY != ''
        env:
          REPOSITORY: ${{ vars.IMAGE_REPOSITORY }}
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          skopeo login --username "$REGISTRY_USER" --password-stdin "${REPOSITORY%%/*}" <<<"$REGISTRY_PASSWORD"
          skopeo copy --all "oci-archive:bin/packages/graven-image-$GITHUB_REF_NAME.tar" "docker://$REPOSITORY:${GITHUB_REF_NAME#v}"
      - name: Publish the packages, the image and the chart
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          (cd bin/packages && sha256sum -- * >../SHA256SUMS)
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes "See CHANGELOG.md." bin/packages/* bin/SHA256SUMS
