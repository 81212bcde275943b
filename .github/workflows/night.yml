# The night's tests. The night's campaign is in campaign.yml.
name: night

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: debian:12
      # Tests make network namespaces and mount file systems. An init process reaps the nodes that they kill.
      options: --privileged --init
    steps:
      - run: apt-get update -qq && apt-get install -y -qq bzip2 ca-certificates curl git procps make python3-dev python3-venv gcc
      # The runner's kernel denies user namespaces to ordinary users, also in a privileged container.
      - run: sysctl --ignore kernel.apparmor_restrict_unprivileged_userns=0
      - uses: actions/checkout@v7
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Restore the list of failed tests, with which the night begins
        uses: actions/cache/restore@v6
        with:
          path: |
            .nightly/failed.json
            .hypothesis/examples
          key: failed-tests-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: failed-tests-
      - run: make nightly
        timeout-minutes: 170 # so that the next steps have time
      - name: Save the list of failed tests
        if: ${{ always() }}
        uses: actions/cache/save@v6
        with:
          path: |
            .nightly/failed.json
            .hypothesis/examples
          key: failed-tests-${{ github.run_id }}-${{ github.run_attempt }}
      - uses: actions/upload-artifact@v7
        if: ${{ always() }}
        with:
          name: results
          path: .nightly/results
          include-hidden-files: true
