# Runs by hand and each night. Written by `splitbrain ci github`; it is yours to change.
name: splitbrain-campaign
on:
  workflow_dispatch:
  schedule:
    - cron: "17 3 * * *"
permissions:
  contents: read
jobs:
  splitbrain:
    runs-on: ubuntu-latest
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - name: Look for the findings of the nights
        id: cached
        uses: actions/cache/restore@v6
        with:
          path: splitbrain-runs
          key: splitbrain-campaign-20d332d2-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: |
            splitbrain-campaign-20d332d2-
            first-splitbrain-campaign-20d332d2
          lookup-only: true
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
      - name: Check that the findings were restored
        env:
          CACHED: ${{ steps.cached.outputs.cache-matched-key }}
          KEY: splitbrain-campaign-20d332d2-${{ github.run_id }}-${{ github.run_attempt }}
        run: |
          if test -d splitbrain-runs; then echo "STORE_KEY=$KEY" >> "$GITHUB_ENV"
          elif test -n "$CACHED"
          then echo "::error title=The findings are missing::The store of the earlier nights is in the cache, but could not be downloaded. It is kept for the next night. If this happens again, delete that entry of the cache."; exit 1
          else echo "::warning title=No findings of earlier nights::This job has no store of an earlier night, so it knows none of their findings and no baseline. That is as it should be only on the first night."; fi
      - name: Run the campaign
        if: ${{ !cancelled() }}
        run: splitbrain campaign tests/campaign.toml --allow . --store splitbrain-runs --junit splitbrain.xml
      - name: Report
        if: ${{ !cancelled() }}
        run: |
          test ! -d splitbrain-runs || splitbrain runs prune --store splitbrain-runs --older-than 14d
          splitbrain serve --store splitbrain-runs --html splitbrain-pages --allow .
      - name: Mask secrets
        if: ${{ always() }}
        run: test ! -d splitbrain-runs || splitbrain runs mask --store splitbrain-runs
      - name: Save the findings of the nights
        if: ${{ always() }}
        uses: actions/cache/save@v6
        with:
          path: splitbrain-runs
          key: ${{ env.STORE_KEY || 'first-splitbrain-campaign-20d332d2' }}
      - name: Pack the results
        if: ${{ always() }}
        run: |
          tar -czSf splitbrain-results.tar.gz --ignore-failed-read splitbrain-runs splitbrain-pages splitbrain.xml
      - uses: actions/upload-artifact@v7
        if: ${{ always() }}
        continue-on-error: true
        with:
          name: splitbrain
          path: splitbrain-results.tar.gz
          retention-days: 7
