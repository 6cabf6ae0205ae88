//! Fuzzes the text of features: whatever is read comes back as it was.

use crate::{check, mutation::mutated, targets};

#[test]
fn changed_features() {
    let files: [&[u8]; 9] = [
        b"track name=x\nchr1\t5\t9\tn\t960\t+\t5\t9\t0\t1\t4\t0\nchr2\t0\t0\n# between\nchr1\t6\t9\n",
        b"chr1\t0\t10\t0.50\nchr1\t10\t20\t1e3\n",
        b"chr1\t1\t9\tchr2\t5\t7\tpair\t1\t+\t-\n.\t-1\t-1\tchr2\t5\t7\tpair\n",
        b"##gff-version 3\n##sequence-region c 1 99\nc\tx\tgene\t1\t9\t.\t+\t.\tID=a;Note=b%2C\n##FASTA\n>c\nAC\n",
        b"#!genome\nchr1\tx\tCDS\t1\t9\t.\t-\t2\tgene_id \"g\"; level 2; tag \"a;b\";\n",
        b"@HD\tVN:1.6\n@SQ\tSN:c\tLN:99\nc\t11\t20\t-\tone\n",
        b"q\t90\t1\t80\t+\tc\t99\t10\t89\t70\t79\t60\ttp:A:P\nu\t50\t0\t0\t*\t*\t0\t0\t0\t0\t0\t0\nv\t9\t0\t0\t*\t*\t0\t-1\t0\t0\t0\t0\n",
        include_bytes!("../sql/data/signal.bw"),
        include_bytes!("../sql/data/transcripts.bb"),
    ];
    let files = files.map(<[u8]>::to_vec);
    files.iter().for_each(|file| targets::read_features(file));
    check(2_000, targets::read_features, |random| mutated(&files, random));
}
