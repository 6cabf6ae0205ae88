//! The memory that this process may use.

use std::{fs, process::Command, sync::LazyLock};

use super::cgroup::cgroup_memory_bytes;

/// Returns the memory of the machine, or the limit of this process's cgroup if that is less; `None` where the system
/// reports neither.
#[doc(hidden)]
pub fn usable_memory_bytes() -> Option<u64> {
    static MACHINE: LazyLock<Option<u64>> = LazyLock::new(machine_memory_bytes);
    MACHINE.into_iter().chain(cgroup_memory_bytes()).min()
}

fn machine_memory_bytes() -> Option<u64> {
    if cfg!(target_os = "macos") {
        let output = Command::new("/usr/sbin/sysctl").args(["-n", "hw.memsize"]).output().ok()?;
        return String::from_utf8_lossy(&output.stdout).trim().parse().ok();
    }
    let text = fs::read_to_string("/proc/meminfo").ok()?;
    let total = text.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
    total.split_ascii_whitespace().next()?.parse::<u64>().ok().map(|kibibytes| kibibytes * 1024)
}
