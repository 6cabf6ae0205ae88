//! The cost of ranges that get no requests.

use std::{
    path::Path,
    thread,
    time::{Duration, Instant},
};

use genomdb_storage::{Admin, Config, RangeId, Space, Storage, WriteBatch, placement::Status};

use crate::cluster::Cluster;

/// The number of ranges that are split at a time.
const LANES: usize = 60;
/// A time in which idle ranges fall asleep.
const ASLEEP_AFTER: Duration = Duration::from_secs(30);

/// What a process has used.
struct Usage {
    cpu_seconds: f64,
    memory_bytes: u64,
    threads: u64,
}

/// Makes so many ranges of three replicas each, leaves them alone, and prints what the nodes do.
pub(crate) fn run(ranges: usize, seconds: u64, directory: &Path) {
    let cluster = Cluster::genomdb(directory);
    let storage = Storage::connect(&cluster.endpoints, Config::default()).unwrap();
    let admin = Admin::connect(&cluster.endpoints).unwrap();
    let mut batch = WriteBatch::new();
    batch.put("k000000", "v");
    storage.write_blocking(batch).unwrap();
    thread::sleep(Duration::from_secs(3));
    let few = measure(&cluster, seconds);
    print("2 ranges", &few);
    let mut settings = admin.settings().unwrap();
    // The ranges are empty, and would be merged.
    settings.load_split_after = Duration::from_hours(24);
    admin.set_settings(&settings).unwrap();
    let made = split(&cluster, &admin, ranges);
    thread::sleep(ASLEEP_AFTER);
    let many = measure(&cluster, seconds);
    print(&format!("{made} ranges"), &many);
    let read = |key: String| {
        let begun = Instant::now();
        storage.block_on(storage.get(key)).unwrap();
        begun.elapsed().as_secs_f64() * 1000.0
    };
    let reads = || {
        let mut times: Vec<f64> = (0..LANES.min(ranges)).map(|lane| read(format!("k{lane:03}-"))).collect();
        times.sort_by(f64::total_cmp);
        times[times.len() / 2]
    };
    println!("a read that wakes its range: {:.2} ms; the next one: {:.2} ms", reads(), reads());
    for (few, many) in few.iter().zip(&many) {
        println!(
            "an idle replica: {:.1} KiB, {:.4} % of a core",
            many.memory_bytes.saturating_sub(few.memory_bytes) as f64 / 1024.0 / made as f64,
            (many.cpu_seconds - few.cpu_seconds) / seconds as f64 * 100.0 / made as f64,
        );
    }
}

/// Makes ranges by cutting a few of them shorter again and again; returns their number.
fn split(cluster: &Cluster, admin: &Admin, ranges: usize) -> usize {
    let key = |lane: usize, number: usize| Some(format!("k{lane:03}-{number:06}").into());
    let lanes = LANES.min(ranges);
    for lane in (1..lanes).rev() {
        while user_ranges(&admin.status().unwrap()).len() <= lanes - lane {
            let _busy = admin.split(RangeId::FIRST_USER, key(lane, 0));
            thread::sleep(Duration::from_millis(100));
        }
    }
    // A child is led by the leader of its parent, so the leaders are spread first.
    cluster.settle();
    let parents = user_ranges(&admin.status().unwrap());
    // A split that was taken may be given up, so the ranges are counted.
    let (mut made, mut next) = (lanes, vec![999_999; lanes]);
    while made < ranges {
        for _ in 0..(ranges - made).div_ceil(lanes).min(10) {
            for (lane, next) in next.iter_mut().enumerate() {
                *next -= usize::from(admin.split(parents[lane], key(lane, *next)).is_ok());
            }
            thread::sleep(Duration::from_millis(250));
        }
        made = admin.status().map_or(made, |status| user_ranges(&status).len());
    }
    cluster.settle();
    user_ranges(&admin.status().unwrap()).len()
}

fn user_ranges(status: &Status) -> Vec<RangeId> {
    let user = status.ranges.iter().filter(|range| range.descriptor.space == Space::User);
    user.map(|range| range.descriptor.id).collect()
}

/// CPU time within the seconds; memory and threads at their end.
fn measure(cluster: &Cluster, seconds: u64) -> Vec<Usage> {
    let before: Vec<Usage> = cluster.processes().into_iter().map(usage).collect();
    thread::sleep(Duration::from_secs(seconds));
    let after = cluster.processes().into_iter().map(usage);
    after
        .zip(before)
        .map(|(after, before)| Usage { cpu_seconds: after.cpu_seconds - before.cpu_seconds, ..after })
        .map(|mut usage| {
            usage.cpu_seconds = usage.cpu_seconds.max(0.0);
            usage
        })
        .collect()
}

fn print(what: &str, usages: &[Usage]) {
    for (number, usage) in usages.iter().enumerate() {
        println!(
            "{what}, node {}: {:.2} s of CPU, {:.1} MiB, {} threads",
            number + 1,
            usage.cpu_seconds,
            usage.memory_bytes as f64 / (1 << 20) as f64,
            usage.threads,
        );
    }
}

fn usage(process: u32) -> Usage {
    let read = |name: &str| std::fs::read_to_string(format!("/proc/{process}/{name}")).unwrap();
    let stat = read("stat");
    // After the name, which may hold anything: state, …, utime and stime as the 12th and 13th.
    let fields: Vec<&str> = stat.rsplit_once(')').unwrap().1.split_whitespace().collect();
    let ticks: f64 = fields[11].parse::<f64>().unwrap() + fields[12].parse::<f64>().unwrap();
    let status = read("status");
    let number = |name: &str| {
        let line = status.lines().find(|line| line.starts_with(name)).unwrap();
        line.split_whitespace().nth(1).unwrap().parse::<u64>().unwrap()
    };
    // Ticks are hundredths on every Linux that matters here.
    Usage { cpu_seconds: ticks / 100.0, memory_bytes: number("VmRSS:") * 1024, threads: number("Threads:") }
}
