# A tag such as v1.2.3 becomes a release on GitHub, with the archive that users install. Nothing goes to a registry.
name: release
on:
  push:
    tags: ['v*']
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  test:
    uses: ./.github/workflows/nightly.yml
  pack:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - name: Compare the tag with the version and the changelog
        run: |
          version=$(node --print "require('./package.json').version")
          if [[ $GITHUB_REF_NAME != "v$version" ]]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but package.json has $version. Change one of them."
            exit 1
          fi
          if ! grep --quiet --line-regexp --fixed-strings "## $version" CHANGELOG.md; then
            echo "::error::CHANGELOG.md has no section '## $version'. Add it, and tag that commit."
            exit 1
          fi
      - run: npm ci
      - run: npm pack
      - name: Install the archive into an empty project, and try it
        run: |
          mkdir "$RUNNER_TEMP/project"
          cd "$RUNNER_TEMP/project"
          npm init --yes
          npm install --save-dev "$GITHUB_WORKSPACE/splitbrain-${GITHUB_REF_NAME#v}.tgz"
          test "v$(npx --no-install splitbrain --version)" = "$GITHUB_REF_NAME"
          npx --no-install splitbrain init
          # This suite passes only if the example passes, and its broken variant is caught.
          npx --no-install splitbrain suite --seed 1 --jobs 1
      - uses: actions/upload-artifact@v6
        with:
          name: archive
          path: splitbrain-*.tgz
          if-no-files-found: error
          overwrite: true
  # Only this job may write to the repository, and it runs none of the project's code or packages.
  release:
    needs: [test, pack]
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: archive
      - name: Attach the archive to the tag's release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          archive=splitbrain-${GITHUB_REF_NAME#v}.tgz
          changelog=$GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md
          # A tag that was made on GitHub's page has its release already.
          if gh release view "$GITHUB_REF_NAME" > /dev/null; then
            gh release upload "$GITHUB_REF_NAME" "$archive"
          else
            gh release create "$GITHUB_REF_NAME" "$archive" --verify-tag --title "$GITHUB_REF_NAME" \
              --notes "Install it with \`npm install --save-dev ./$archive\`, and read the [changelog]($changelog)."
          fi
