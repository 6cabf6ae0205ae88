//! A node in a process of its own, and the ways to start, pause and end it.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{BufRead as _, BufReader, Write as _},
    path::{Path, PathBuf},
    process::{Child, ChildStdin, ChildStdout, Command, Stdio},
    sync::{
        Arc, LazyLock,
        atomic::{AtomicI64, Ordering},
    },
    time::{Duration, Instant},
};

use genomdb_storage::{
    Clock, ClusterNode, Config, NodeConfig, NodeId, RaftConfig, Sabotage, SystemClock, Timestamp,
    placement::Settings, testing::write_events,
};
use genomdb_test_support::only_test;
use rustix::process::{Pid, Signal, kill_process};

/// Name of the environment variable with the options of a node's process.
const OPTIONS: &str = "GENOMDB_STORAGE_TEST_NODE";

/// The options with which a node is started.
#[derive(Clone, Debug)]
pub(crate) struct NodeOptions {
    pub(crate) directory: PathBuf,
    /// Number of the node; `None` lets the cluster choose.
    pub(crate) node: Option<u64>,
    pub(crate) listen: String,
    pub(crate) join: Vec<String>,
    pub(crate) range_bytes_max: u64,
    pub(crate) missing_after: Duration,
    /// Time between heartbeats; elections take at least six of them.
    pub(crate) heartbeat: Duration,
    /// Bytes of the log after which a follower that did not respond needs a snapshot.
    pub(crate) log_bytes_max: u64,
    /// Milliseconds that its clock is ahead.
    pub(crate) clock_ms: i64,
    /// Letters of the parts that are switched off: `r`ead barrier, `v`ersion check, `s`essions, `f`sync.
    pub(crate) sabotage: String,
    /// The network namespace of the process.
    pub(crate) namespace: Option<String>,
}

impl NodeOptions {
    pub(crate) fn new(directory: PathBuf) -> Self {
        Self {
            directory,
            node: None,
            listen: "127.0.0.1:0".to_owned(),
            join: Vec::new(),
            range_bytes_max: 512 << 20,
            missing_after: Duration::from_secs(5),
            heartbeat: Duration::from_millis(100),
            log_bytes_max: 4 << 20,
            clock_ms: 0,
            sabotage: String::new(),
            namespace: None,
        }
    }

    fn encode(&self) -> String {
        let mut lines = vec![
            format!("folder {}", self.directory.display()),
            format!("listen {}", self.listen),
            format!("range_bytes_max {}", self.range_bytes_max),
            format!("missing_after {}", self.missing_after.as_millis()),
            format!("heartbeat {}", self.heartbeat.as_millis()),
            format!("log_bytes_max {}", self.log_bytes_max),
            format!("clock_ms {}", self.clock_ms),
            format!("sabotage {}", self.sabotage),
            format!("join {}", self.join.join(",")),
        ];
        lines.extend(self.node.map(|node| format!("node {node}")));
        lines.join("\n")
    }

    fn decode(text: &str) -> Self {
        let fields: BTreeMap<&str, &str> = text.lines().filter_map(|line| line.split_once(' ')).collect();
        let ms = |name: &str| Duration::from_millis(fields[name].parse().unwrap());
        Self {
            node: fields.get("node").map(|node| node.parse().unwrap()),
            listen: fields["listen"].to_owned(),
            join: fields["join"].split(',').filter(|join| !join.is_empty()).map(str::to_owned).collect(),
            range_bytes_max: fields["range_bytes_max"].parse().unwrap(),
            missing_after: ms("missing_after"),
            heartbeat: ms("heartbeat"),
            log_bytes_max: fields["log_bytes_max"].parse().unwrap(),
            clock_ms: fields["clock_ms"].parse().unwrap(),
            sabotage: fields["sabotage"].to_owned(),
            ..Self::new(fields["folder"].into())
        }
    }

    fn config(&self) -> NodeConfig {
        let off = |flag| self.sabotage.contains(flag);
        let sabotage = Sabotage {
            no_fsync: off('f'),
            no_read_barrier: off('r'),
            no_version_check: off('v'),
            no_sessions: off('s'),
        };
        let raft = RaftConfig {
            heartbeat_interval: self.heartbeat,
            election_timeout: self.heartbeat * 6,
            log_bytes_max: self.log_bytes_max,
            ..RaftConfig::default()
        };
        let storage = Config {
            cache_bytes: 8 << 20,
            segment_bytes: 1 << 20,
            checkpoint_bytes: 1 << 20,
            checkpoint_interval: Duration::from_millis(300),
            raft,
            sabotage,
            clock: skewed(self.clock_ms),
            ..client_config()
        };
        let placement = Settings {
            range_bytes_max: self.range_bytes_max,
            missing_after: self.missing_after,
            suspect_after: Duration::from_secs(2),
            moves_per_minute_max: 1000,
            step_timeout: Duration::from_secs(5),
            move_timeout: Duration::from_secs(30),
            disk_used_percent_max: 99,
            ..Settings::default()
        };
        NodeConfig {
            node: self.node.map(NodeId),
            listen: self.listen.clone(),
            join: self.join.clone(),
            report_every: Duration::from_millis(150),
            storage,
            placement,
            ..NodeConfig::new(&self.directory)
        }
    }
}

/// The machine's clock, with an error in milliseconds.
#[derive(Debug)]
struct Skewed(SystemClock, i64);

/// Milliseconds that all [`Skewed`] clocks are ahead, in addition to the error of each.
static AHEAD_MS: AtomicI64 = AtomicI64::new(0);

impl Clock for Skewed {
    fn now(&self) -> Duration {
        self.0.now()
    }

    fn wall(&self) -> Timestamp {
        let ahead = self.1 + AHEAD_MS.load(Ordering::Relaxed);
        Timestamp(self.0.wall().0.saturating_add_signed(ahead))
    }
}

/// Returns a clock that is so many milliseconds ahead.
pub(crate) fn skewed(ahead: i64) -> Arc<dyn Clock> {
    Arc::new(Skewed(SystemClock::new(), ahead))
}

/// Returns the settings of callers in these tests.
pub(crate) fn client_config() -> Config {
    Config {
        request_timeout: Duration::from_secs(45),
        attempt_timeout: Duration::from_secs(1),
        transaction_timeout: Duration::from_secs(2),
        ..Config::default()
    }
}

/// Writes the tracing events of this process to a file.
fn log_to(path: &Path) {
    static BEGUN: LazyLock<Instant> = LazyLock::new(Instant::now);
    let file = File::options().create(true).append(true).open(path).unwrap();
    write_events(file, || BEGUN.elapsed());
}

/// Runs the process of a node: it stops on request, and dies with the process that started it.
#[test]
#[ignore = "child process"]
fn child() {
    let Ok(text) = std::env::var(OPTIONS) else { return };
    let options = NodeOptions::decode(&text);
    if std::env::var_os("GENOMDB_LOG").is_some() {
        let name = options.directory.file_name().unwrap().to_string_lossy().into_owned();
        log_to(&options.directory.with_file_name(format!("{name}.log")));
    }
    let node = match ClusterNode::start(options.config()) {
        Ok(node) => node,
        Err(error) => {
            println!("\nrefused {error}");
            std::process::exit(2);
        }
    };
    println!("\nlistening {} {}", node.address(), node.id());
    for line in std::io::stdin().lines() {
        let line = line.unwrap();
        if let Some(ahead) = line.strip_prefix("clock ") {
            AHEAD_MS.store(ahead.parse::<i64>().unwrap() - options.clock_ms, Ordering::Relaxed);
        } else if line == "stop" {
            node.hand_over();
            node.stop().unwrap();
            println!("\nstopped");
            std::process::exit(0);
        }
    }
    std::process::exit(3);
}

/// A running process of a node. Dropped, it is killed.
pub(crate) struct NodeProcess {
    child: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
    pub(crate) address: String,
    pub(crate) id: u64,
}

impl NodeProcess {
    /// Starts the process and waits until it listens; the error is the message that it printed instead.
    pub(crate) fn start(options: &NodeOptions) -> Result<Self, String> {
        let own = std::env::current_exe().unwrap();
        let mut command = match &options.namespace {
            Some(namespace) => {
                let mut command = Command::new("ip");
                command.args(["netns", "exec", namespace]).arg(own);
                command
            }
            None => Command::new(own),
        };
        let mut child = command
            .args(only_test(module_path!(), "child"))
            .env(OPTIONS, options.encode())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let input = child.stdin.take().unwrap();
        let mut output = BufReader::new(child.stdout.take().unwrap());
        let first_line = loop {
            let mut line = String::new();
            if output.read_line(&mut line).unwrap() == 0 {
                break Err("it ended without a word".to_owned());
            }
            if let Some(refusal) = line.strip_prefix("refused ") {
                break Err(refusal.trim().to_owned());
            }
            if let Some(announcement) = line.strip_prefix("listening ") {
                let (address, id) = announcement.trim().split_once(' ').unwrap();
                break Ok((address.to_owned(), id.parse().unwrap()));
            }
        };
        match first_line {
            Ok((address, id)) => Ok(Self { child, input, output, address, id }),
            Err(first_line) => {
                drop(input);
                child.wait().unwrap();
                Err(first_line)
            }
        }
    }

    /// Sets how many milliseconds its clock is ahead.
    pub(crate) fn set_clock(&mut self, ahead: i64) {
        writeln!(self.input, "clock {ahead}").unwrap();
    }

    fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).unwrap();
    }

    /// `kill -9`.
    pub(crate) fn kill(mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }

    /// Sends SIGSTOP: the process is suspended, with all its connections open.
    pub(crate) fn pause(&self) {
        self.signal(Signal::STOP);
    }

    /// Sends SIGCONT: the process goes on.
    pub(crate) fn resume(&self) {
        self.signal(Signal::CONT);
    }

    /// Stops the node in order: it lets others lead first.
    pub(crate) fn stop(mut self) {
        self.input.write_all(b"stop\n").unwrap();
        let mut rest = String::new();
        std::io::Read::read_to_string(&mut self.output, &mut rest).unwrap();
        let status = self.child.wait().unwrap();
        assert!(status.success() && rest.contains("stopped"), "a node that was to stop: {status}, {rest}");
    }
}

impl Drop for NodeProcess {
    fn drop(&mut self) {
        // The process may have ended before.
        let _ended = self.child.kill();
        let _waited = self.child.wait();
    }
}
