//! BED, GFF3 and GTF: a file is loaded, counted, and comes back as it was.

use crate::conformance::{corpus::features, round_trip::come_back};

#[test]
fn files_are_loaded_and_come_back() {
    come_back(features);
}
