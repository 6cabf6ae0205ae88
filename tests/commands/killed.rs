//! The input or the process of a load ends too early.

use std::{
    fs,
    io::Write as _,
    process::{Child, Command, Stdio},
};

use genomdb_test_support::Wait;

use super::{parts, publishing::Lab};

fn load_pipe(lab: &Lab, name: &str) -> Child {
    let mut command = Command::new(env!("CARGO_BIN_EXE_genomdb"));
    command.args(["load", "-", "--name", name, "--data"]).arg(lab.path("data"));
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
}

#[test]
fn the_data_of_a_killed_load_is_erased_or_reported() {
    let (lab, wait) = (Lab::empty(), Wait::new());
    let has_blocks = || fs::metadata(lab.path("data/state/00000000.blob")).is_ok_and(|file| file.len() > 0);
    let mut load = load_pipe(&lab, "killed");
    let (mut pipe, mut position) = (load.stdin.take().unwrap(), 0_u64);
    writeln!(pipe, "@SQ\tSN:c\tLN:2000000000\n@RG\tID:g\tSM:Zebulon").unwrap();
    while !has_blocks() {
        let reads = (position..position + 10_000).map(|position| {
            let name = u128::from(position).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835);
            format!("{name:x}\t0\tc\t{}\t9\t1M\t*\t0\t0\tA\tI\tRG:Z:g\n", position + 1)
        });
        pipe.write_all(reads.collect::<String>().as_bytes()).unwrap();
        position += 10_000;
        wait.pause("no block is stored");
    }
    load.kill().and_then(|()| load.wait()).unwrap();
    for statement in ["VACUUM", "ERASE SAMPLE 'Zebulon'"] {
        let (code, out, err) = lab.attempt("data", &["query", statement]);
        let is_reported = [&out, &err].iter().any(|text| text.contains("if it was killed"));
        assert!(code == 0 && (is_reported || !has_blocks()), "{out}{err}");
    }
}

#[test]
fn a_pipe_that_ends_within_a_line_gets_a_warning() {
    let lab = Lab::empty();
    let texts = [
        "@SQ SN:c LN:99\nr 0 c 1 9 1M * 0 0 A I XI:i:199",
        "##fileformat=VCFv4.2\n##contig=<ID=c>\n#CHROM POS ID REF ALT QUAL FILTER INFO\nc 5 . A C . . X",
        "c 10 20\nc 10 30",
    ];
    for (number, (text, end)) in texts.iter().flat_map(|text| [(text, ""), (text, "5\n")]).enumerate() {
        let mut load = load_pipe(&lab, &number.to_string());
        write!(load.stdin.take().unwrap(), "{}{end}", text.replace(' ', "\t")).unwrap();
        let (code, _, err) = parts(load.wait_with_output().unwrap());
        assert_eq!((code, err.contains("may be cut off")), (0, end.is_empty()), "{text}: {err}");
    }
}
