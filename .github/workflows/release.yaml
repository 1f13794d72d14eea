# Publishes a release for a tag such as v1.2.3. See "Releasing" in CONTRIBUTING.md.
name: release

on:
  push:
    tags: ["v[0-9]*"]

# The jobs that run the project's code and its dependencies can only read. The jobs that write check nothing out.
permissions: {}

concurrency: release-${{ github.ref }}

defaults:
  run:
    shell: bash

jobs:
  tests:
    uses: ./.github/workflows/nightly.yaml
    permissions:
      contents: read

  build:
    needs: tests
    runs-on: ubuntu-24.04
    # The images take their libraries from Debian's packages.
    container: node:26-bookworm
    timeout-minutes: 30
    permissions:
      contents: read
    outputs:
      image: ${{ steps.release.outputs.image }}
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      # Helm and Syft come from conda-forge.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476
        with:
          init-shell: none
      - id: release
        name: Build the release
        env:
          VERSION: ${{ github.ref_name }}
          REPOSITORY: ${{ github.server_url }}/${{ github.repository }}
          REGISTRY: ${{ vars.IMAGE_REGISTRY }}
        run: |
          export IMAGE="${REGISTRY:+$REGISTRY/${GITHUB_REPOSITORY,,}}"
          make release
          echo "image=$IMAGE" >> "$GITHUB_OUTPUT"
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: release
          path: dist/release
          if-no-files-found: error
          compression-level: 0

  push-image:
    needs: build
    if: needs.build.outputs.image != ''
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      packages: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: release
      - name: Push both architectures under one tag
        env:
          IMAGE: ${{ needs.build.outputs.image }}
          TOKEN: ${{ github.token }}
        run: |
          sha256sum --check SHA256SUMS
          buildah login --username "$GITHUB_ACTOR" --password-stdin "${IMAGE%%/*}" <<< "$TOKEN"
          buildah manifest create release
          for archive in homeostat-image-*.tar; do
            buildah manifest add release "oci-archive:$archive"
          done
          buildah manifest push --all release "docker://$IMAGE:${GITHUB_REF_NAME#v}"

  publish:
    needs: [build, push-image]
    # Also when there is no registry, and push-image was skipped.
    if: ${{ needs.build.result == 'success' && !cancelled() && !failure() }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: release
      - name: Create the GitHub release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum --check SHA256SUMS
          flags=(--verify-tag --generate-notes)
          if [[ "$GITHUB_REF_NAME" == *-* ]]; then flags+=(--prerelease); fi
          gh release create "$GITHUB_REF_NAME" "${flags[@]}" ./*
