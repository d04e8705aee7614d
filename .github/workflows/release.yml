# A tag such as v0.11.0 tests and publishes a release.
#
# The repository's owner does these steps once:
#
# 1. Set Settings > Pages > Source to GitHub Actions. Each push to `main` then publishes the course, with the manual in
#    a folder named manual.
# 2. On PyPI, add a pending trusted publisher for the project `fencepost`. Give it this repository, the workflow
#    `release.yml` and the environment `pypi`.
# 3. On GitHub, create the environment `pypi`, and set the repository variable `PUBLISH_TO_PYPI` to `true`. Without it,
#    a release skips PyPI.
# 4. After the first release, make the container image public in its package settings, and replace the README's "It is
#    not on PyPI" with `pip install fencepost`.
#
# The package's page on PyPI shows `cluster/DESCRIPTION.md`. The workflow adds the links to the repository.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/ci.yml

  packages:
    runs-on: ubuntu-24.04 # includes Java 17 and Maven
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - name: Link the package's page to this repository
        run: |
          repository=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY
          cat >>pyproject.toml <<EOF

          [project.urls]
          Source = "$repository"
          Documentation = "$repository/blob/$GITHUB_REF_NAME/docs/index.md"
          Issues = "$repository/issues"
          EOF
      - name: Build the sdist, and the wheel from it
        run: |
          pipx run build
          pipx run twine check --strict dist/*
      - name: Check that the wheel has the tag's version and runs the demo
        run: |
          pip install dist/fencepost-"${GITHUB_REF_NAME#v}"-*.whl
          cd "$RUNNER_TEMP"
          fencepost run demo
      - name: Build the JUnit extension, which must have the tag's version
        run: |
          mvn --batch-mode --file cluster/junit package
          mkdir jar
          cp "cluster/junit/target/fencepost-junit-${GITHUB_REF_NAME#v}.jar" jar/
      - uses: actions/upload-artifact@v6
        with:
          name: python
          path: dist/
      - uses: actions/upload-artifact@v6
        with:
          name: junit
          path: jar/

  image:
    needs: [tests, packages]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
      - uses: docker/setup-qemu-action@v4
      - uses: docker/setup-buildx-action@v4
      - name: Check that each image starts a cluster that stores a record
        shell: bash
        run: |
          for arch in amd64 arm64; do
            docker buildx build --platform "linux/$arch" --load --tag "fencepost:$arch" .
            docker run --detach --platform "linux/$arch" --name "$arch" "fencepost:$arch" --topic orders:1:3
            timeout 300 sh -c "until docker exec $arch fencepost container health; do sleep 2; done" \
              || { docker logs "$arch"; exit 1; }
            topic=(--bootstrap-server localhost:9092 --topic orders)
            echo tea | docker exec --interactive "$arch" fencepost console-producer "${topic[@]}"
            docker exec "$arch" fencepost console-consumer "${topic[@]}" --from-beginning --max-messages 1 \
              --timeout-ms 60000 | grep -x tea
            docker rm --force "$arch"
          done
      - uses: docker/login-action@v4
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - id: names
        uses: docker/metadata-action@v6
        with:
          images: ghcr.io/${{ github.repository }}
          tags: type=semver,pattern={{version}}
      - uses: docker/build-push-action@v7
        with:
          context: .
          platforms: linux/amd64,linux/arm64
          push: true
          tags: ${{ steps.names.outputs.tags }}
          labels: ${{ steps.names.outputs.labels }}

  release:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          pattern: "{python,junit}"
          merge-multiple: true
          path: files
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes files/*
        env:
          GH_TOKEN: ${{ github.token }}

  pypi:
    if: vars.PUBLISH_TO_PYPI == 'true'
    needs: release
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: pypi
    permissions:
      id-token: write # PyPI trusts this workflow, so no token is stored
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: python
          path: dist
      - uses: pypa/gh-action-pypi-publish@release/v1
