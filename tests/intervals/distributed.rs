//! The tests of this suite again, on five nodes.

use std::rc::Rc;

use super::{bedtools, brute_force, database::CLUSTER, deletions, depth, mosdepth};
use crate::five_nodes::FiveNodes;

#[test]
#[ignore = "soak"]
fn five_nodes_give_the_answers_of_the_tools() {
    let directory = tempfile::tempdir().unwrap();
    let cluster = Rc::new(FiveNodes::start(directory.path()));
    CLUSTER.set(Some(Rc::clone(&cluster)));
    bedtools::the_answers_are_those_of_bedtools();
    brute_force::the_answers_follow_their_definitions();
    deletions::every_planted_deletion_is_found();
    depth::the_depths_are_those_of_samtools();
    depth::the_flags_are_those_of_samtools();
    depth::a_key_gives_the_result_of_each_of_its_values();
    mosdepth::the_depths_are_those_of_mosdepth();
    CLUSTER.set(None);
    let queries = cluster.node().queries().log().iter().filter(|query| query.used().blocks_read > 0).count();
    println!("{} of {queries} queries ran in several stages", cluster.divided());
    assert!(cluster.divided() > 0);
}
