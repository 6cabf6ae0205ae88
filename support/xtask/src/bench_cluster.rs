//! `cargo xtask bench-cluster`: the same queries on one node and on a cluster of five, all on one core.
//!
//! Only CPU time is compared. It grows when another core is busy, so the other cores stay idle. It also drifts
//! with the load of the host, so the two take turns.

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
use tempfile::TempDir;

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
    /// A VCF or PLINK file of a cohort; without it, the queries of variants are left out.
    #[arg(long)]
    variants: Option<PathBuf>,
    /// Runs of each query, of which the median is reported.
    #[arg(long, default_value_t = 3)]
    runs: usize,
    /// The program to measure; by default a release build.
    #[arg(long)]
    binary: Option<PathBuf>,
}

/// `{folder}` is the directory of the run. The guest runs the query of `shared`.
const QUERIES: &[(&str, &str)] = &[
    ("search the reads for a motif", "SELECT count(*) FROM reads WHERE seq LIKE '%GATTACAGATT%'"),
    (
        "GROUP BY mapping quality and insert size",
        "SELECT mapq, tlen / 100 AS size, count(*), sum(tags.NM) FROM reads GROUP BY 1, 2 ORDER BY 1, 2",
    ),
    (
        "count the reads of each gene",
        "SELECT g.name, count(*) FROM genes g JOIN reads r ON r.interval INTERSECTS g.interval GROUP BY 1 ORDER BY 1",
    ),
    ("coverage of genes", "SELECT * FROM coverage(genes, reads)"),
    (
        "coverage of genes, for each strand",
        "SELECT sum(count), sum(covered) FROM coverage(genes, reads, by => flag & 16)",
    ),
    ("depth, for each strand", "SELECT count(*), sum(depth) FROM depth(reads, by => flag & 16)"),
    ("merge reads, for each strand", "SELECT count(*) FROM merge(reads, by => flag & 16)"),
    ("flagstat, for each edit distance", "FROM flagstat(reads, by => tags.NM)"),
    ("pileup", "SELECT count(*), sum(depth) FROM pileup(reads) WHERE a * c > 0"),
    (
        "left join of genes and reads",
        "SELECT g.name, max(r.qname) FROM genes g LEFT JOIN reads r ON r.start = g.start GROUP BY 1 ORDER BY 1",
    ),
    (
        "search for a motif through a granted view",
        "SELECT count(*) FROM shared WHERE seq LIKE '%GATTACAGATT%'",
    ),
    (
        "compare reads with a stored reference",
        "SELECT count(*) FROM reads WHERE left(seq, 4) = sequence('adapters', 'first', pos % 9, pos % 9 + 4)",
    ),
    (
        "join the reads with a small BED file",
        "SELECT g.name, max(r.qname) FROM '{folder}/genes.bed' g JOIN reads r ON r.interval INTERSECTS g.interval GROUP BY 1 ORDER BY 1",
    ),
    (
        "QC of variants",
        "SELECT count(*) FROM variant_qc((FROM variants SAMPLES (FROM people))) WHERE hwe < 0.001",
    ),
    ("linkage disequilibrium", "SELECT count(*) FROM ld(variants, distance => 10000)"),
    ("kinship", "FROM kinship((FROM variants SAMPLES (FROM people)), min => 0.1)"),
];
/// Genes of 30 kb, one in every 50 kb that has reads.
const GENES: &str = "CREATE TABLE genes AS SELECT CAST(chrom AS TEXT) AS chrom, bin * 50000 AS start, bin * 50000 + 30000 AS \"end\", \
                     concat(chrom, '_', bin) AS name \
                     FROM (SELECT DISTINCT chrom, start / 50000 AS bin FROM reads WHERE start IS NOT NULL) ORDER BY 1, 2";
const OTHER_INPUTS: &str = "COPY genes TO '{folder}/genes.bed'; CREATE REFERENCE adapters FROM '{folder}/adapters.fa'; \
                            CREATE VIEW shared AS FROM reads WHERE mapq > 0; CREATE USER guest; GRANT SELECT ON shared TO guest";
const PEOPLE: &str =
    "CREATE TABLE people AS SELECT sample FROM sample_qc(variants) ORDER BY md5(sample) LIMIT 1000";
/// Small ranges, so that a table of 200 MB lies as evenly as one of terabytes does in large ones. The caches of decoded
/// columns stay on, as users have them.
const SETTINGS: &str = "http: 127.0.0.1:0\nauth: on\nallow_load_from: ['{folder}']\nreplicas: 1\nplacement: {range_bytes_max: 8388608, disk_used_percent_max: 99}\n";

struct Client {
    address: String,
    token: String,
}

/// One run of a query.
struct Measured {
    seconds: f64,
    busiest_cpu_seconds: f64,
    total_cpu_seconds: f64,
    /// The bytes on the loopback interface, as a share of those that the query scanned.
    moved: f64,
    rows: Value,
}

/// Nodes that have the tables, with a client of each user.
struct Cluster {
    nodes: Vec<Node>,
    admin: Client,
    guest: Client,
    folder: TempDir,
}

impl Cluster {
    /// Loads the tables into one node, and then adds the others.
    fn start(binary: &Path, bam: &Path, variants: Option<&Path>, count: u64) -> Result<Self, TaskError> {
        let folder = tempfile::tempdir().map_err(TaskError::file("a temporary directory"))?;
        let path = folder.path();
        fs::write(path.join("adapters.fa"), ">first\nAGATCGGAAGAGC\n").map_err(TaskError::file(path))?;
        fs::write(path.join("cluster.yaml"), in_folder(SETTINGS, path)).map_err(TaskError::file(path))?;
        let first = Node::start_on(Some(0), binary, path, 1, &[])?;
        let (address, http) = (first.address.clone(), first.http.clone());
        let genomdb = |arguments: &[&str]| succeed(binary, &[arguments, &["--connect", &address]].concat());
        genomdb(&["cluster", "settings", "--moves-per-minute", "10000"])?;
        genomdb(&["load", &bam.to_string_lossy()])?;
        genomdb(&["query", &format!("{GENES}; {}", in_folder(OTHER_INPUTS, path))])?;
        if let Some(variants) = variants {
            genomdb(&["load", &variants.to_string_lossy()])?;
            genomdb(&["query", PEOPLE])?;
        }
        let client = |name, role| {
            genomdb(&["token", "create", name, "--role", role])
                .map(|token| Client { address: http.clone(), token })
        };
        let (admin, guest, mut nodes) = (client("bench", "admin")?, client("guest", "reader")?, vec![first]);
        for id in 2..=count {
            nodes.push(Node::start_on(Some(0), binary, path, id, std::slice::from_ref(&address))?);
            genomdb(&["cluster", "join", &id.to_string()])?;
        }
        genomdb(&["cluster", "settings", "--replicas", &count.min(3).to_string()])?;
        genomdb(&["cluster", "status", "--wait", "3600"])?;
        Ok(Self { nodes, admin, guest, folder })
    }

    fn measure(&self, query: &str) -> Result<Measured, TaskError> {
        let client = if query.contains("shared") { &self.guest } else { &self.admin };
        measure(&self.nodes, client, (&in_folder(query, self.folder.path()), "auto"))
    }
}

fn in_folder(text: &str, folder: &Path) -> String {
    text.replace("{folder}", &folder.to_string_lossy())
}

/// Runs the task.
pub(crate) fn run(args: &BenchClusterArgs) -> Result<(), TaskError> {
    let binary = args.binary.clone().map_or_else(|| bench::build("genomdb"), Ok)?;
    let folder = tempfile::tempdir().map_err(TaskError::file("a temporary directory"))?;
    let bam = args.bam.clone().unwrap_or_else(|| folder.path().join("reads.bam"));
    if args.bam.is_none() {
        simulate::write(args.reads, false, &bam)?;
    }
    let start = |count| Cluster::start(&binary, &bam, args.variants.as_deref(), count);
    let (five, one) = (start(5)?, start(1)?);
    say(
        "| query | CPU time of 1 node | busiest of 5 nodes ÷ 1 node | all 5 nodes ÷ 1 node | network traffic ÷ bytes read |\n|---|---|---|---|---|",
    )?;
    for (name, query) in
        QUERIES.iter().filter(|(_, query)| args.variants.is_some() || !query.contains("variants"))
    {
        let both = || Ok::<_, TaskError>((one.measure(query)?, five.measure(query)?));
        // The first run fills the caches.
        both()?;
        let mut runs = (0..args.runs.max(1)).map(|_| both()).collect::<Result<Vec<_>, _>>()?;
        if runs.iter().any(|(one, five)| one.rows != five.rows) {
            return Err(TaskError::Input(format!("{name}: five nodes give other rows than one")));
        }
        let share = |(one, five): &(Measured, Measured)| five.busiest_cpu_seconds / one.total_cpu_seconds;
        runs.sort_by(|a, b| share(a).total_cmp(&share(b)));
        let median = runs.swap_remove(runs.len() / 2);
        let (busiest, seconds) = (share(&median), median.0.total_cpu_seconds);
        let (all, moved) = (median.1.total_cpu_seconds / seconds, median.1.moved * 100.0);
        say(&format!("| {name} | {seconds:.2} s | {busiest:.2} | {all:.2} | {moved:.1} % |"))?;
    }
    region(&five.nodes, &five.admin)
}

/// Compares a region of 10 kb with the same query kept on its node.
fn region(nodes: &[Node], client: &Client) -> Result<(), TaskError> {
    let contig = ask(client, "SELECT chrom FROM reads LIMIT 1", "never")?;
    let contig = contig.pointer("/rows/0/chrom").and_then(Value::as_str).unwrap_or_default();
    let query =
        format!("SELECT qname, pos, cigar FROM reads WHERE interval INTERSECTS '{contig}:100001-110000'");
    // The two take turns, so that a drift of the machine meets both.
    let mut times = [("auto", Vec::new()), ("never", Vec::new())];
    for _ in 0..201 {
        for (distributed, times) in &mut times {
            times.push(measure(nodes, client, (&query, distributed))?.seconds * 1000.0);
        }
    }
    let [auto, never] = times.map(|(_, mut times)| *times.select_nth_unstable_by(100, f64::total_cmp).1);
    say(&format!("\nA region of 10 kb on five nodes: {auto:.2} ms, and {never:.2} ms with 'never'"))
}

fn measure(
    nodes: &[Node],
    client: &Client,
    (query, distributed): (&str, &str),
) -> Result<Measured, TaskError> {
    let cpu = || nodes.iter().map(Node::cpu_seconds).collect::<Result<Vec<_>, _>>();
    let (cpu_before, bytes_before, began) = (cpu()?, loopback_bytes()?, Instant::now());
    let mut answer = ask(client, query, distributed)?;
    let (seconds, bytes) = (began.elapsed().as_secs_f64(), loopback_bytes()? - bytes_before);
    let spent = Vec::from_iter(cpu()?.iter().zip(cpu_before).map(|(after, before)| after - before));
    let (total_cpu_seconds, busiest_cpu_seconds) =
        (spent.iter().sum(), spent.into_iter().fold(0.0, f64::max));
    let log = ask(client, "SELECT bytes_read FROM system.query_log ORDER BY began DESC LIMIT 1", "never")?;
    let scanned = log.pointer("/rows/0/bytes_read").and_then(Value::as_f64).unwrap_or(f64::NAN);
    let rows = answer.get_mut("rows").map(Value::take).unwrap_or_default();
    Ok(Measured { seconds, busiest_cpu_seconds, total_cpu_seconds, moved: bytes / scanned, rows })
}

fn loopback_bytes() -> Result<f64, TaskError> {
    const PATH: &str = "/sys/class/net/lo/statistics/tx_bytes";
    Ok(fs::read_to_string(PATH).map_err(TaskError::file(PATH))?.trim().parse().unwrap_or(f64::NAN))
}

fn ask(Client { address: http, token }: &Client, query: &str, distributed: &str) -> Result<Value, TaskError> {
    let body = json!({ "query": query, "settings": { "query.distributed": distributed } }).to_string();
    let exchange = || {
        let (mut stream, mut answer) = (TcpStream::connect(http)?, String::new());
        let head = format!(
            "Host: {http}\r\nAuthorization: Bearer {token}\r\nContent-Type: application/json\r\nContent-Length: {}",
            body.len()
        );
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

fn succeed(binary: &Path, arguments: &[&str]) -> Result<String, TaskError> {
    let output = Command::new(binary).args(arguments).output();
    let output =
        output.map_err(|source| TaskError::Start { program: binary.display().to_string(), source })?;
    let failed =
        || TaskError::Input(format!("{}: {}", arguments.join(" "), String::from_utf8_lossy(&output.stderr)));
    output
        .status
        .success()
        .then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
        .ok_or_else(failed)
}
