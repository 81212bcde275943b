# Runs by hand and each night. Written by `splitbrain ci github`; it is yours to change.
name: splitbrain-campaign
on:
  workflow_dispatch:
  schedule:
    - cron: "17 3 * * *"
permissions:
  actions: read
  contents: read
jobs:
  splitbrain:
    runs-on: ubuntu-latest
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - name: Restore the findings of the nights
        uses: actions/cache/restore@v6
        with:
          path: splitbrain-runs
          key: splitbrain-campaign-20d332d2-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: |
            splitbrain-campaign-20d332d2-
            first-splitbrain-campaign-20d332d2
      - uses: actions/setup-python@v7
        with:
          python-version: "3.11"
      - name: Install
        run: |
          pip install --no-cache-dir .
      - name: Check that the store continues the last night
        if: ${{ !cancelled() }}
        env:
          GITHUB_TOKEN: ${{ github.token }}
          SPLITBRAIN_FORGET: ${{ vars.SPLITBRAIN_FORGET }}
          KEY: splitbrain-campaign-20d332d2-${{ github.run_id }}-${{ github.run_attempt }}
        run: |
          test ! -d splitbrain-runs || echo "STORE_KEY=$KEY" >> "$GITHUB_ENV"
          splitbrain runs restore --store splitbrain-runs
          echo "STORE_KEY=$KEY" >> "$GITHUB_ENV"
      - name: Run the campaign
        if: ${{ !cancelled() }}
        run: splitbrain campaign tests/campaign.toml --allow . --store splitbrain-runs --junit splitbrain.xml
      - name: Report
        if: ${{ !cancelled() }}
        run: |
          test ! -d splitbrain-runs || splitbrain runs prune --store splitbrain-runs --older-than 14d
          splitbrain serve --store splitbrain-runs --html splitbrain-pages --allow . || test $? = 2
      - name: Mask secrets
        if: ${{ always() }}
        run: |
          (test -d splitbrain-runs && command -v splitbrain > /dev/null) || touch splitbrain-untested
          test ! -d splitbrain-runs || (mv splitbrain-runs unmasked-$$ && splitbrain runs mask --keep-committed --store unmasked-$$ && mv unmasked-$$ splitbrain-runs)
      - name: Save the findings of the nights
        if: ${{ always() }}
        uses: actions/cache/save@v6
        with:
          path: splitbrain-runs
          key: ${{ env.STORE_KEY || 'first-splitbrain-campaign-20d332d2' }}
      - name: Pack the results
        if: ${{ always() }}
        run: |
          tar -czSf splitbrain-results.tar.gz --ignore-failed-read splitbrain-runs splitbrain-pages splitbrain.xml $(find . -maxdepth 1 -name splitbrain-untested)
      - uses: actions/upload-artifact@v7
        if: ${{ always() }}
        continue-on-error: true
        with:
          name: splitbrain
          path: splitbrain-results.tar.gz
          retention-days: 7
      - name: Pack the findings
        if: ${{ always() }}
        run: |
          test ! -e splitbrain-untested || tar -czf splitbrain-findings.tar.gz splitbrain-untested
          test ! -d splitbrain-runs || splitbrain runs pack --store splitbrain-runs splitbrain-findings.tar.gz
      - uses: actions/upload-artifact@v7
        if: ${{ always() }}
        continue-on-error: true
        with:
          name: splitbrain-findings
          path: splitbrain-findings.tar.gz
          retention-days: 30
