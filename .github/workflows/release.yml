name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  # A hosted runner has little disk space.
  CARGO_INCREMENTAL: 0
  CARGO_PROFILE_DEV_DEBUG: 0

jobs:
  advisories:
    uses: ./.github/workflows/advisories.yml

  build:
    timeout-minutes: 355
    runs-on: ubuntu-24.04
    # The peers are Debian 12 packages, and the tests create namespaces as root.
    container:
      image: rust:1.95.0-bookworm
      options: --privileged --init --shm-size 2g --sysctl net.ipv6.conf.all.disable_ipv6=0
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - name: Compare the tag with the version
        run: |
          id=$(cargo pkgid --locked -p oxkeeper)
          version=${id##*[#@]}
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::Cargo.toml has version $version; tag v$version instead of $GITHUB_REF_NAME"
            exit 1
          fi
      - run: interop/setup.sh kazoo deploy cross
      - run: cargo xtask recurring --only dist-
      # Its last job packs the program that the others have tested.
      - run: cargo xtask release
      - name: Collect the files that SHA256SUMS lists
        working-directory: dist
        run: |
          mkdir ../target/publish
          cut -c 67- SHA256SUMS | xargs cp -t ../target/publish SHA256SUMS
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: target/publish
          if-no-files-found: error
          overwrite: true
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: logs
          path: |
            target/gate/*/*.json
            target/gate/*/*.log
          overwrite: true

  # The only job that may write runs no code of the project or of its dependencies.
  publish:
    needs: [advisories, build]
    timeout-minutes: 20
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: release
      - run: sha256sum --check --strict SHA256SUMS
      - name: Push the image and the chart
        run: |
          version=${GITHUB_REF_NAME#v}
          registry=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker load --input "oxkeeper-$version-image-amd64.tar"
          docker tag "oxkeeper:$version" "$registry/oxkeeper:$version"
          docker push "$registry/oxkeeper:$version"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm push "oxkeeper-$version.tgz" "oci://$registry/charts"
      - name: Create the release
        run: |
          options=(--verify-tag --title "Oxkeeper ${GITHUB_REF_NAME#v}")
          [[ $GITHUB_REF_NAME != *-* ]] || options+=(--prerelease)
          changelog=$GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md
          gh release create "$GITHUB_REF_NAME" "${options[@]}" --notes "See the [changelog]($changelog)." ./*
