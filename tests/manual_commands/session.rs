//! A session of bash in which the commands of a page run, one after the other.

use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    os::unix::{fs::PermissionsExt as _, process::CommandExt as _},
    path::{Path, PathBuf},
    process::{Child, ChildStdin, ChildStdout, Command, Stdio},
};

use tempfile::TempDir;

use super::{files, ports::Ports};

/// The name of a session's directory in results.
const FOLDER: &str = "/home/me";

/// A script in the place of cargo: the programs are built already.
const CARGO: &str = "#!/bin/sh
case \"$1 $2\" in
    'build --release') ;;
    'run --bin') program=$3; shift 4; exec \"$program\" \"$@\" ;;
    *) echo \"cargo $* is not for this test\"; exit 1 ;;
esac
";

/// A bash that reads commands; all programs that it started end with it.
pub(crate) struct Session {
    bash: Child,
    commands: ChildStdin,
    /// A line for each command that has ended.
    ended: BufReader<ChildStdout>,
    folder: TempDir,
    ports: Ports,
    count: usize,
}

/// The end of a command.
#[derive(Clone, Debug)]
pub(crate) struct Ran {
    pub(crate) code: i32,
    /// Its output, errors included.
    pub(crate) printed: String,
}

impl Session {
    pub(crate) fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let (home, programs) = (folder.path().join("home"), folder.path().join("programs"));
        for new in [&home, &programs, &folder.path().join("out")] {
            fs::create_dir(new).unwrap();
        }
        files::write(&home);
        fs::write(home.join(".curlrc"), "silent\nshow-error\nfail\n").unwrap();
        let built = Path::new(env!("CARGO_BIN_EXE_genomdb")).parent().unwrap();
        let ports = Ports::free();
        // Without an address, `cluster` asks a node at the usual port, where another program may listen.
        let genomdb = format!(
            "#!/bin/sh\n[ \"$1\" = cluster ] && : \"${{GENOMDB_CONNECT:={}}}\" && export GENOMDB_CONNECT\n\
             exec '{}' \"$@\"\n",
            ports.first(),
            built.join("genomdb").display()
        );
        for (name, text) in [("genomdb", genomdb.as_str()), ("cargo", CARGO)] {
            fs::write(programs.join(name), text).unwrap();
            fs::set_permissions(programs.join(name), fs::Permissions::from_mode(0o755)).unwrap();
        }
        std::os::unix::fs::symlink(built.join("gql"), programs.join("gql")).unwrap();
        // The disk of a machine that runs tests may be fuller than a node's should be.
        let settings = folder.path().join("settings.yaml");
        fs::write(&settings, "placement: {disk_used_percent_max: 99}\n").unwrap();
        let mut command = Command::new("bash");
        let ours = ["GENOMDB_", "XDG_", "GQL_", "NO_COLOR"];
        for (name, _) in std::env::vars().filter(|(name, _)| ours.iter().any(|ours| name.starts_with(ours))) {
            command.env_remove(name);
        }
        let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
        let mut bash = command
            .args(["--noprofile", "--norc"])
            .current_dir(&home)
            .envs([("HOME", home.as_os_str()), ("GENOMDB_CONFIG", settings.as_os_str())])
            .envs([("PATH", path.as_str()), ("GENOMDB_LISTEN", &ports.first()), ("LC_ALL", "C.UTF-8")])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            // bash and all programs that it starts form a process group, which is ended as one.
            .process_group(0)
            .spawn()
            .unwrap();
        let (mut commands, ended) = (bash.stdin.take().unwrap(), BufReader::new(bash.stdout.take().unwrap()));
        // The trap ends the group also if the test is killed, and cannot do so itself.
        commands.write_all(b"trap 'kill -KILL 0' EXIT\n").unwrap();
        Self { bash, commands, ended, folder, ports, count: 0 }
    }

    fn out(&self, name: &str) -> PathBuf {
        self.folder.path().join("out").join(name)
    }

    /// Runs a command to its end, or until a server that it leaves running answers.
    #[track_caller]
    pub(crate) fn run(&mut self, command: &str) -> Ran {
        self.count += 1;
        let printed = self.out(&self.count.to_string());
        let command = self.ports.put_into(command);
        let (command, wait) = match left_running(&command) {
            // The server writes into a log: its output would come between that of later commands.
            Some(server) => {
                let log = self.out(&format!("{}.log", self.count));
                let log = log.display();
                let wait = format!(
                    "until grep -qs 'answered at' '{log}'; do kill -0 $! || {{ cat '{log}'; break; }}; sleep 0.1; done\n\
                     kill -0 $!"
                );
                (format!("{server} >'{log}' 2>&1 &"), wait)
            }
            None => (command, "(exit $?)".to_owned()),
        };
        let script = format!("{{ {command}\n{wait}\n}} >'{}' 2>&1 </dev/null\necho $?\n", printed.display());
        self.commands.write_all(script.as_bytes()).unwrap();
        let mut code = String::new();
        self.ended.read_line(&mut code).unwrap();
        let printed = String::from_utf8_lossy(&fs::read(&printed).unwrap_or_default()).into_owned();
        let home = self.folder.path().join("home").display().to_string();
        let printed = self.ports.taken_out_of(&printed.replace(&home, FOLDER));
        let code = code.trim().parse().unwrap_or_else(|_| panic!("bash ended at {command}:\n{printed}"));
        // Later commands would wait minutes for a node that has not started.
        assert!(!printed.contains("Address already in use"), "{command}:\n{printed}");
        // Only a load that takes several seconds reports its progress.
        let is_progress = |line: &&str| {
            line.contains(" records, ") && line.split(", ").any(|part| part.trim_end().ends_with("/s"))
        };
        Ran { code, printed: printed.split_inclusive('\n').filter(|line| !is_progress(line)).collect() }
    }
}

/// Returns the command in front of the `&` that ends its last line.
fn left_running(command: &str) -> Option<&str> {
    let (before, comment) = command.rsplit_once('&')?;
    let is_last = comment.trim().is_empty() || comment.trim_start().starts_with('#');
    (is_last && !before.ends_with('&')).then_some(before)
}

impl Drop for Session {
    fn drop(&mut self) {
        // The group has the process number of bash, so that no other process is ended.
        let group = format!("-{}", self.bash.id());
        let _ended = Command::new("kill").args(["-KILL", "--", &group]).stderr(Stdio::null()).status();
        let _status = self.bash.wait();
    }
}
