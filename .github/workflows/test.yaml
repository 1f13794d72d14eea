name: test

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    uses: ./.github/workflows/make.yaml
    with:
      target: test

  # It also runs the tests of `make test-loop`.
  test-live:
    uses: ./.github/workflows/make.yaml
    with:
      target: test-live
      tools: short
