//! Fuzzes tabular files: the types that are found fit every value.

use crate::{check, mutation::mutated, targets};

#[test]
fn changed_sheets() {
    let files: [&[u8]; 5] = [
        b"sample,age,dose,born,ok\n007,41,1.5,1982-03-01,true\nZo\xc3\xab,,2.25e-5,1990-12-24,false\n\"a,b\",NA,1,,\n",
        b"sep=;\r\nTitle;;\r\n;;\r\na;b;c\r\n1,5;2;x\r\n-0,25;-3; y \r\n",
        b"chr1\t248956422\nchr2\t242193529\n",
        b"day,n\n2024-02-30,1\n2024-02-28,2\n",
        b"#gene\tS1\tS2\nBRCA1\t5\t6\n1-Mar\t-Inf\t9223372036854775807\n",
    ];
    let files = files.map(<[u8]>::to_vec);
    files.iter().for_each(|file| targets::read_tabular(file));
    check(300, targets::read_tabular, |random| mutated(&files, random));
}

#[test]
fn changed_json() {
    let files = [br#"{"a":1,"b":[1.5,null],"c":{"d":"x","e":[{"f":true}]}}
{"a":2.5,"b":[],"g":9223372036854775808}
"#
    .to_vec()];
    check(300, targets::read_json, |random| mutated(&files, random));
}
