# Publishes the packages, the image and the chart of a tag. Requires the secret NUGET_API_KEY in the environment "release".
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  verify:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          # The test of a rolling upgrade builds the previous release from the history.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - name: The tag names the version
        run: |
          version=${GITHUB_REF_NAME#v}
          grep -F "<Version>$version</Version>" Directory.Build.props
          grep -Fx "version: $version" deploy/helm/raft/Chart.yaml
          grep -Fx "appVersion: $version" deploy/helm/raft/Chart.yaml
      - run: sudo env "PATH=$PATH" "DOTNET_ROOT=$DOTNET_ROOT" bash .ci/full

  publish:
    needs: verify
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    environment: release
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          # The packages are compared with an earlier release, which is built from the history.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - name: Name the outputs
        run: |
          {
            echo "VERSION=${GITHUB_REF_NAME#v}"
            echo "OUT=artifacts/release/${GITHUB_REF_NAME#v}"
            echo "REGISTRY=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}"
          } >> "$GITHUB_ENV"
      # Everything is built before anything is pushed, because a package cannot be withdrawn from NuGet.
      - name: Build the packages
        run: bash .ci/release
      - name: Build the image
        run: >
          docker build -f Raft.Host/Dockerfile -t "$REGISTRY/raftakka-host:$VERSION"
          --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
      - name: Build the chart
        run: |
          sed -i "s|^hostImage: .*|hostImage: $REGISTRY/raftakka-host:$VERSION|" deploy/helm/raft/values.yaml
          helm package deploy/helm/raft --destination "$OUT"
      - name: Push the image and the chart
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          docker push "$REGISTRY/raftakka-host:$VERSION"
          helm push "$OUT/raft-$VERSION.tgz" "oci://$REGISTRY/charts"
      - name: Push the packages
        env:
          NUGET_API_KEY: ${{ secrets.NUGET_API_KEY }}
        run: dotnet nuget push "$OUT/*.nupkg" --source https://api.nuget.org/v3/index.json --api-key "$NUGET_API_KEY" --skip-duplicate
      - name: Create the release
        run: gh release create "$GITHUB_REF_NAME" "$OUT"/* --verify-tag --notes "See CHANGELOG.md."
