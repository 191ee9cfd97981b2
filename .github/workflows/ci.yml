# Runs .ci/run for every push to main and every pull request.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    # .ci/run needs root on Debian. Its tests mount file systems, create network namespaces and keep
    # simulated disks in /dev/shm.
    container:
      image: buildpack-deps:bookworm
      options: --init --privileged --tmpfs /dev/shm:rw,exec,size=4g
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # "make upgrade" builds earlier releases from the history
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: mamba-org/setup-micromamba@v2 # "make setup" installs programs that Debian lacks with it
      - name: Let root use the runner's checkout
        run: git config --system --add safe.directory '*'
      - run: .ci/run
      - name: Keep the logs
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: out/steps
