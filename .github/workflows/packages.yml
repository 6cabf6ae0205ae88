name: packages

on:
  push:
    tags: ["*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: dtolnay/rust-toolchain@1.100
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/packages
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: target/packages
