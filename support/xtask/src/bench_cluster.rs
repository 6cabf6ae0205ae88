//! `cargo xtask bench-cluster`: the same queries on a cluster that grows from one node to five, each with one core.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::TcpStream,
    path::{Path, PathBuf},
    process::Command,
    time::Instant,
};

use clap::Args;
use serde_json::{Value, json};

use crate::{TaskError, bench, cluster::node::Node, say, simulate};

/// The arguments of `cargo xtask bench-cluster`.
#[derive(Debug, Args)]
pub(crate) struct BenchClusterArgs {
    /// Number of simulated reads.
    #[arg(long, default_value_t = 20_000_000)]
    reads: u64,
    /// A BAM to use instead of simulated reads.
    #[arg(long)]
    bam: Option<PathBuf>,
    /// Runs of each query, of which the median is reported.
    #[arg(long, default_value_t = 3)]
    runs: usize,
    /// The program to measure; by default a release build.
    #[arg(long)]
    binary: Option<PathBuf>,
}

const QUERIES: [(&str, &str); 4] = [
    ("filter on seq", "SELECT count(*) FROM reads WHERE seq LIKE '%GATTACAGATT%'"),
    (
        "group by",
        "SELECT mapq, tlen / 100 AS size, count(*), sum(tags.NM) FROM reads GROUP BY 1, 2 ORDER BY 1, 2",
    ),
    (
        "reads per gene",
        "SELECT g.name, count(*) FROM genes g JOIN reads r ON r.interval INTERSECTS g.interval GROUP BY 1 ORDER BY 1",
    ),
    ("coverage", "SELECT * FROM coverage(genes, reads)"),
];
/// Genes of 30 kb, one in every 50 kb that has reads.
const GENES: &str = "CREATE TABLE genes AS SELECT CAST(chrom AS TEXT) AS chrom, bin * 50000 AS start, bin * 50000 + 30000 AS \"end\", \
                     concat(chrom, '_', bin) AS name \
                     FROM (SELECT DISTINCT chrom, start / 50000 AS bin FROM reads WHERE start IS NOT NULL) ORDER BY 1, 2";
/// Small ranges, so that a table of a gigabyte lies as evenly as one of terabytes does in large ones. The caches of decoded
/// columns stay on, as users have them.
const SETTINGS: &str =
    "http: 127.0.0.1:0\nreplicas: 1\nplacement: {range_bytes_max: 16777216, disk_used_percent_max: 99}\n";

/// One run of a query.
struct Measured {
    seconds: f64,
    busiest_cpu_seconds: f64,
    /// The bytes on the loopback interface, as a share of those that the query scanned.
    moved: f64,
    rows: Value,
}

/// Runs the task.
pub(crate) fn run(args: &BenchClusterArgs) -> Result<(), TaskError> {
    let binary = args.binary.clone().map_or_else(bench::build, Ok)?;
    let folder = tempfile::tempdir().map_err(TaskError::file("a temporary directory"))?;
    let (folder, bam) = (folder.path(), args.bam.clone().unwrap_or_else(|| folder.path().join("reads.bam")));
    if args.bam.is_none() {
        simulate::write(args.reads, false, &bam)?;
    }
    fs::write(folder.join("cluster.yaml"), SETTINGS).map_err(TaskError::file(folder))?;
    let first = Node::start_on(Some(0), &binary, folder, 1, &[])?;
    let (address, http) = (first.address.clone(), first.http.clone());
    let genomdb = |arguments: &[&str]| succeed(&binary, &[arguments, &["--connect", &address]].concat());
    genomdb(&["cluster", "settings", "--moves-per-minute", "10000"])?;
    genomdb(&["load", &bam.to_string_lossy()])?;
    ask(&http, GENES, "auto")?;
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    say(&format!(
        "{cores} cores; node n runs on core (n - 1) mod {cores}, so that only {cores} nodes have their own"
    ))?;
    say(
        "| nodes | query | time | speed-up | busiest node's CPU | of one node's | moved of scanned |\n|---|---|---|---|---|---|---|",
    )?;
    let (mut nodes, mut single) = (vec![first], Vec::new());
    for (count, replicas) in [(1, "1"), (2, "1"), (3, "3"), (5, "3")] {
        while nodes.len() < count {
            let id = nodes.len() as u64 + 1;
            nodes.push(Node::start_on(
                Some(nodes.len() % cores),
                &binary,
                folder,
                id,
                std::slice::from_ref(&address),
            )?);
            genomdb(&["cluster", "join", &id.to_string()])?;
        }
        genomdb(&["cluster", "settings", "--replicas", replicas])?;
        genomdb(&["cluster", "status", "--wait", "3600"])?;
        for (index, (name, query)) in QUERIES.into_iter().enumerate() {
            let now = median(args.runs, || measure(&nodes, &http, (query, "auto")))?;
            if count == 1 {
                single.push((now.seconds, now.busiest_cpu_seconds, now.rows.clone()));
            }
            let Some((seconds, cpu_seconds, _)) = single.get(index).filter(|(.., rows)| *rows == now.rows)
            else {
                return Err(TaskError::Input(format!("{name}: {count} nodes give other rows than one")));
            };
            let Measured { seconds: time, busiest_cpu_seconds: cpu, moved, .. } = now;
            let (faster, share, moved) = (seconds / time, cpu / cpu_seconds, moved * 100.0);
            say(&format!(
                "| {count} | {name} | {time:.2} s | {faster:.2} | {cpu:.2} s | {share:.2} | {moved:.3} % |"
            ))?;
        }
    }
    region(&nodes, &http)
}

/// Compares a region of 10 kb with the same query kept on its node.
fn region(nodes: &[Node], http: &str) -> Result<(), TaskError> {
    let contig = ask(http, "SELECT chrom FROM reads LIMIT 1", "never")?;
    let contig = contig.pointer("/rows/0/chrom").and_then(Value::as_str).unwrap_or_default();
    let query =
        format!("SELECT qname, pos, cigar FROM reads WHERE interval INTERSECTS '{contig}:100001-110000'");
    // The two take turns, so that a drift of the machine meets both.
    let mut times = [("auto", Vec::new()), ("never", Vec::new())];
    for _ in 0..201 {
        for (distributed, times) in &mut times {
            times.push(measure(nodes, http, (&query, distributed))?.seconds * 1000.0);
        }
    }
    let [auto, never] = times.map(|(_, mut times)| *times.select_nth_unstable_by(100, f64::total_cmp).1);
    say(&format!("\nA region of 10 kb on five nodes: {auto:.2} ms, and {never:.2} ms with 'never'"))
}

/// Returns the run of median time, after one that fills the caches.
fn median(runs: usize, run: impl Fn() -> Result<Measured, TaskError>) -> Result<Measured, TaskError> {
    run()?;
    let mut all = (0..runs.max(1)).map(|_| run()).collect::<Result<Vec<_>, _>>()?;
    all.sort_by(|a, b| a.seconds.total_cmp(&b.seconds));
    Ok(all.swap_remove(all.len() / 2))
}

fn measure(nodes: &[Node], http: &str, (query, distributed): (&str, &str)) -> Result<Measured, TaskError> {
    let cpu = || nodes.iter().map(Node::cpu_seconds).collect::<Result<Vec<_>, _>>();
    let (cpu_before, bytes_before, began) = (cpu()?, loopback_bytes()?, Instant::now());
    let mut answer = ask(http, query, distributed)?;
    let (seconds, bytes) = (began.elapsed().as_secs_f64(), loopback_bytes()? - bytes_before);
    let busiest_cpu_seconds =
        cpu()?.iter().zip(cpu_before).map(|(after, before)| after - before).fold(0.0, f64::max);
    let log = ask(http, "SELECT bytes_read FROM system.query_log ORDER BY began DESC LIMIT 1", "never")?;
    let scanned = log.pointer("/rows/0/bytes_read").and_then(Value::as_f64).unwrap_or(f64::NAN);
    let rows = answer.get_mut("rows").map(Value::take).unwrap_or_default();
    Ok(Measured { seconds, busiest_cpu_seconds, moved: bytes / scanned, rows })
}

fn loopback_bytes() -> Result<f64, TaskError> {
    const PATH: &str = "/sys/class/net/lo/statistics/tx_bytes";
    Ok(fs::read_to_string(PATH).map_err(TaskError::file(PATH))?.trim().parse().unwrap_or(f64::NAN))
}

fn ask(http: &str, query: &str, distributed: &str) -> Result<Value, TaskError> {
    let body = json!({ "query": query, "settings": { "query.distributed": distributed } }).to_string();
    let exchange = || {
        let (mut stream, mut answer) = (TcpStream::connect(http)?, String::new());
        let head =
            format!("Host: {http}\r\nContent-Type: application/json\r\nContent-Length: {}", body.len());
        stream.write_all(format!("POST /v1/query HTTP/1.0\r\n{head}\r\n\r\n{body}").as_bytes())?;
        stream.read_to_string(&mut answer).map(|_| answer)
    };
    let answer = exchange().map_err(TaskError::file(http))?;
    let body = answer.split_once("\r\n\r\n").filter(|(head, _)| head.split(' ').nth(1) == Some("200"));
    let rows = body
        .and_then(|(_, body)| serde_json::from_str::<Value>(body).ok())
        .filter(|body| body.get("error").is_none());
    rows.ok_or_else(|| TaskError::Input(format!("{query}: {answer}")))
}

fn succeed(binary: &Path, arguments: &[&str]) -> Result<(), TaskError> {
    let output = Command::new(binary).args(arguments).output();
    let output =
        output.map_err(|source| TaskError::Start { program: binary.display().to_string(), source })?;
    let failed =
        || TaskError::Input(format!("{}: {}", arguments.join(" "), String::from_utf8_lossy(&output.stderr)));
    output.status.success().then_some(()).ok_or_else(failed)
}
