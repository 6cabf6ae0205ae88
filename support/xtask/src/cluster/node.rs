//! One node: a process that this program starts and ends.

use std::{
    fs::{self, File},
    io::{BufRead, BufReader},
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use rustix::process::{Pid, Signal, kill_process};

use crate::TaskError;

/// A running node; it is ended when it is dropped.
pub(crate) struct Node {
    pub(crate) id: u64,
    pub(crate) address: String,
    /// The address for HTTP; empty if that is off.
    pub(crate) http: String,
    pub(crate) folder: PathBuf,
    /// The file of its standard error.
    pub(crate) log: PathBuf,
    process: Child,
    is_missed: bool,
}

/// Returns the address at which a node listened last, if it ever ran here.
pub(crate) fn known_address(folder: &Path, id: u64) -> Option<String> {
    let text = fs::read_to_string(address_file(folder, id)).ok()?;
    Some(text.trim().to_owned()).filter(|text| !text.is_empty())
}

fn address_file(folder: &Path, id: u64) -> PathBuf {
    folder.join(format!("node{id}.address"))
}

impl Node {
    /// Starts a node and waits until it listens; the first time on a port that the system chooses.
    pub(crate) fn start(binary: &Path, folder: &Path, id: u64, join: &[String]) -> Result<Self, TaskError> {
        Self::start_on(None, binary, folder, id, join)
    }

    /// As [`Node::start`], bound to one core if that is given.
    pub(crate) fn start_on(
        core: Option<usize>,
        binary: &Path,
        folder: &Path,
        id: u64,
        join: &[String],
    ) -> Result<Self, TaskError> {
        let mut command = Command::new(core.map_or(binary, |_| Path::new("taskset")));
        if let Some(core) = core {
            command.args(["--cpu-list", &core.to_string()]).arg(binary);
        }
        Self::spawn(command, folder, id, join)
    }

    /// Stops the node if it runs, and starts `binary` with the same directory and addresses.
    pub(crate) fn restart(&mut self, binary: &Path, folder: &Path) -> Result<(), TaskError> {
        self.tell_to_stop();
        self.process.wait().map_err(TaskError::file(&self.folder))?;
        let mut command = Command::new(binary);
        command.env("GENOMDB_HTTP", if self.http.is_empty() { "off" } else { &self.http });
        *self = Self::spawn(command, folder, self.id, &[])?;
        Ok(())
    }

    fn spawn(mut command: Command, folder: &Path, id: u64, join: &[String]) -> Result<Self, TaskError> {
        let (data, log) = (folder.join(format!("node{id}")), folder.join(format!("node{id}.log")));
        let said = File::options().create(true).append(true).open(&log).map_err(TaskError::file(&log))?;
        let listen = known_address(folder, id).unwrap_or_else(|| "127.0.0.1:0".to_owned());
        command.args(["serve", "--node-id", &id.to_string(), "--listen", &listen, "--data"]).arg(&data);
        command.arg("--config").arg(folder.join("cluster.yaml"));
        // Without notes about old nodes, a directory that was removed may begin anew.
        command.env("XDG_STATE_HOME", "/dev/null");
        for address in join.iter().filter(|address| **address != listen) {
            command.args(["--join", address]);
        }
        // These variables are for clients of the cluster, not for its nodes.
        for name in ["GENOMDB_CONFIG", "GENOMDB_JOIN", "GENOMDB_ADVERTISE", "GENOMDB_LABELS"] {
            command.env_remove(name);
        }
        // The node has a process group of its own: Ctrl-C reaches us alone, and we stop the nodes in order.
        command.process_group(0).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(said);
        let process = command.spawn();
        let process = process.map_err(|source| TaskError::Start {
            program: command.get_program().display().to_string(),
            source,
        })?;
        let mut node = Self {
            id,
            address: String::new(),
            http: String::new(),
            folder: data,
            log,
            process,
            is_missed: false,
        };
        let mut line = String::new();
        if let Some(output) = node.process.stdout.take() {
            // The node prints a line when it listens, or ends without one.
            let mut output = BufReader::new(output);
            output.read_line(&mut line).map_err(TaskError::file(&node.log))?;
            // The node writes all its lines at once.
            let rest = String::from_utf8_lossy(output.buffer());
            rest.split('/').nth(2).unwrap_or_default().clone_into(&mut node.http);
        }
        let address = line.trim_end().rsplit_once(" listens at ").map(|(_, address)| address.to_owned());
        node.address = address.ok_or_else(|| node.ended())?;
        let file = address_file(folder, id);
        fs::write(&file, &node.address).map_err(TaskError::file(&file))?;
        Ok(node)
    }

    fn ended(&self) -> TaskError {
        let said = fs::read_to_string(&self.log).unwrap_or_default();
        let last = said.lines().rfind(|line| !line.trim().is_empty()).unwrap_or("nothing").to_owned();
        TaskError::Input(format!("node {} ended; its last words: {last}", self.id))
    }

    /// Returns the processor time that the node has used.
    pub(crate) fn cpu_seconds(&self) -> Result<f64, TaskError> {
        const TICKS_PER_SECOND: f64 = 100.0;
        let path = format!("/proc/{}/stat", self.process.id());
        let text = fs::read_to_string(&path).map_err(TaskError::file(&path))?;
        // User and system time are the 12th and 13th field after the name.
        let fields = text.rsplit(')').next().unwrap_or_default().split_whitespace().skip(11).take(2);
        Ok(fields.filter_map(|ticks| ticks.parse::<f64>().ok()).sum::<f64>() / TICKS_PER_SECOND)
    }

    /// Returns an error if the node ended.
    pub(crate) fn check_alive(&mut self) -> Result<(), TaskError> {
        match self.process.try_wait() {
            Ok(None) => Ok(()),
            Ok(Some(_)) | Err(_) => Err(self.ended()),
        }
    }

    /// Returns true at the first call only, so that the end of a node is reported once.
    pub(crate) fn is_missed(&mut self) -> bool {
        !std::mem::replace(&mut self.is_missed, true)
    }

    /// Tells the node to stop in order.
    pub(crate) fn tell_to_stop(&mut self) {
        // The process number of a node that ended may belong to another process.
        if matches!(self.process.try_wait(), Ok(None))
            && let Some(pid) = i32::try_from(self.process.id()).ok().and_then(Pid::from_raw)
        {
            let _ended = kill_process(pid, Signal::TERM);
        }
    }

    /// Waits until the node has stopped.
    pub(crate) fn wait(mut self) -> Result<(), TaskError> {
        self.process.wait().map(drop).map_err(TaskError::file(&self.folder))
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if matches!(self.process.try_wait(), Ok(None)) {
            // The node still runs: its owner failed before it could stop the node in order.
            let _ended = self.process.kill();
            let _status = self.process.wait();
        }
    }
}
