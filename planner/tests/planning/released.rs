//! The released descriptions of table functions, which the product only converts.

#![expect(deprecated, reason = "these are the tests of released items")]

use std::{
    hash::{DefaultHasher, Hash as _, Hasher as _},
    sync::Arc,
};

use genomdb_planner::table_functions::{
    Analysis, Descriptor, FUNCTIONS, Kernel, Operation, ParameterKind, TrioTest, all, find, usage,
};

#[test]
fn the_list_has_every_table_function() {
    assert!(all().iter().map(usage).eq(FUNCTIONS.iter().map(|function| function.usage())));
    let flags = find("DEPTH").unwrap().parameters.iter().find(|parameter| parameter.name == "exclude_flags");
    assert_eq!(flags.unwrap().kind, ParameterKind::Text);
}

#[test]
fn an_operation_becomes_a_descriptor() {
    let merge = Operation::Merge { distance: 5, by_strand: true };
    let by_key = Descriptor::from(Operation::ByKey(Box::new(merge.clone())));
    assert_eq!((by_key.name, by_key.own_columns, by_key.computed_columns()), ("Merge", [6, 5], 5));
    assert!(by_key.needs_all_keys());
    assert_eq!(by_key.kernel, Kernel::Operation(merge));
    assert_eq!(Descriptor::from(Operation::Flagstat).kernel, Kernel::Flagstat);
    let score = Operation::Genotypes(Analysis::Score);
    assert_eq!((score.own_columns(0), score.computed().len()), (6, 4));
    assert_eq!(Descriptor::from(score.clone()).kernel, Kernel::Operation(score));
}

/// Nodes of different releases compare these details.
#[test]
fn details_have_the_hash_of_the_released_type() {
    for analysis in [
        Analysis::Kinship { samples: Arc::new(["a".to_owned()]), min: Some(1) },
        Analysis::Trios(TrioTest::DeNovo, Arc::new([])),
    ] {
        let mut hasher = DefaultHasher::new();
        analysis.hash(&mut hasher);
        assert!(analysis.details().unwrap().ends_with(&format!("{:016x}", hasher.finish())));
    }
}
