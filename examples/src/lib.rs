//! Examples of GenomDB: programs under `src/bin`, GQL beside this directory. The gate runs each of them.
