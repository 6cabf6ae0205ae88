//! The resources that this process uses, as Linux reports them; on other systems there are no metrics.

use std::{fs, sync::atomic::AtomicU64};

use prometheus_client::{
    metrics::{counter::Counter, gauge::Gauge},
    registry::{Registry, Unit},
};

/// The ticks per second in which Linux reports times to programs (`USER_HZ`), on all machines of today.
const TICKS_PER_SECOND: f64 = 100.0;

/// The resources that a process uses.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Usage {
    cpu_seconds: f64,
    resident_bytes: i64,
    threads: i64,
    /// Seconds since 1970.
    began: f64,
}

pub(super) fn register(registry: &mut Registry) {
    let (stat, status) = (fs::read_to_string("/proc/self/stat"), fs::read_to_string("/proc/self/status"));
    let (Ok(stat), Ok(status), Ok(system)) = (stat, status, fs::read_to_string("/proc/stat")) else { return };
    let Some(usage) = read(&stat, &status, &system) else { return };
    let began: Gauge<f64, AtomicU64> = Gauge::default();
    began.set(usage.began);
    registry.register_with_unit(
        "process_start_time",
        "Process start time since the Unix epoch",
        Unit::Seconds,
        began,
    );
    let cpu: Counter<f64, AtomicU64> = Counter::default();
    cpu.inc_by(usage.cpu_seconds);
    registry.register_with_unit("process_cpu", "User and system CPU time", Unit::Seconds, cpu);
    let (memory, threads): (Gauge, Gauge) = (Gauge::default(), Gauge::default());
    memory.set(usage.resident_bytes);
    registry.register_with_unit("process_resident_memory", "Resident memory", Unit::Bytes, memory);
    threads.set(usage.threads);
    registry.register("process_threads", "Threads", threads);
    if let Ok(files) = fs::read_dir("/proc/self/fd") {
        let open: Gauge = Gauge::default();
        open.set(i64::try_from(files.count()).unwrap_or(i64::MAX));
        registry.register("process_open_fds", "Open file descriptors", open);
    }
}

/// Reads proc(5)'s `stat` and `status` of the process, and the `stat` of the system.
fn read(stat: &str, status: &str, system: &str) -> Option<Usage> {
    // The name of the program is in parentheses and may hold anything; utime and stime are the 12th and
    // 13th fields after it.
    let (_, behind) = stat.rsplit_once(')')?;
    let mut fields = behind.split_ascii_whitespace().skip(11);
    let mut ticks = || fields.next()?.parse::<u64>().ok();
    let cpu_seconds = (ticks()? + ticks()?) as f64 / TICKS_PER_SECOND;
    // The 22nd field: the start of the process, in ticks from the beginning of the system.
    let started = fields.nth(6)?.parse::<u64>().ok()? as f64 / TICKS_PER_SECOND;
    let booted = system.lines().find_map(|line| line.strip_prefix("btime "))?.trim().parse::<u64>().ok()?;
    let line = |name: &str| status.lines().find_map(|line| line.strip_prefix(name));
    let number = |name: &str| line(name)?.split_ascii_whitespace().next()?.parse::<i64>().ok();
    let resident_bytes = number("VmRSS:")?.checked_mul(1024)?;
    Some(Usage { cpu_seconds, resident_bytes, threads: number("Threads:")?, began: booted as f64 + started })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_linux_says_is_read() {
        let stat = "42 (a (b) c) S 1 42 42 0 -1 4194560 100 0 0 0 150 50 0 0 20 0 7 0 100 1000 10";
        let status = "Name:\ta\nVmRSS:\t    2048 kB\nThreads:\t7\n";
        let system = "cpu 1 2\nbtime 1700000000\n";
        let usage = Usage { cpu_seconds: 2.0, resident_bytes: 2 << 20, threads: 7, began: 1_700_000_001.0 };
        assert_eq!(read(stat, status, system), Some(usage));
        assert_eq!(read("", status, system), None);
        assert_eq!(read(stat, "", system), None);
        assert_eq!(read(stat, status, ""), None);
    }
}
