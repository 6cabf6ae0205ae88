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
    # Its C library is glibc 2.28, as on most compute clusters.
    container: quay.io/pypa/manylinux_2_28_x86_64
    timeout-minutes: 180
    env:
      GENOMDB_PAGE: required
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - uses: dtolnay/rust-toolchain@1.95
      - run: cargo xtask package
      - name: Build the wheel
        run: |
          mv target/packages/THIRD-PARTY-NOTICES python/genomdb/
          pipx run maturin build --release --compatibility manylinux_2_28 --out target/packages
          auditwheel show target/packages/*.whl
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: target/packages
