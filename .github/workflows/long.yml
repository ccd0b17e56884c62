name: Long run

on:
  schedule:
    - cron: "17 2 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npm audit

  newest-cdk:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm ci
      - run: npm pack
      - name: Synthesize the README's snippet with the newest aws-cdk-lib and cdk-nag
        run: node --import tsx test/package/newest-cdk.ts berth-*.tgz

  long-tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    # ci.yml explains the container.
    container:
      image: node:24-bookworm
      options: --privileged --init --shm-size 2g --volume /tmp
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      # It builds Karpenter's controller.
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - run: chown -R root:root .
      - name: Prepare cgroup v2 for the Docker daemons of the tests
        run: .github/nest-cgroups.sh
      - name: Install the tools, and test with the fixed seed
        run: .ci/run --strict
        env:
          CI_SECONDS: 7200
      - name: Run every part at full size, with a fresh seed
        shell: bash
        run: |
          parts=$(npm run --silent test:long -- --list)
          status=0
          for part in $parts; do
            echo "::group::$part"
            npm run test:long -- "$part" || { echo "::error::The part $part failed."; status=1; }
            echo "::endgroup::"
          done
          exit "$status"
