name: Prepare
description: Installs what make test-all needs, in a container of Debian 12.
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v4 # Debian's is too old for the contract's linter
      with:
        node-version: 22
    - uses: mamba-org/setup-micromamba@v2 # for Kubernetes and Helm
    - shell: bash
      run: git config --global --add safe.directory "$PWD" && make prereqs client
