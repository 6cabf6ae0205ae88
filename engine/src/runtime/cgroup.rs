//! The memory limit of this process's control group, as Slurm, systemd and containers set it.

use std::{fs, path::Path, sync::LazyLock};

/// Returns the lowest memory limit of this process's cgroup and of those above it; `None` if there is none.
pub fn cgroup_memory_bytes() -> Option<u64> {
    static LIMIT: LazyLock<Option<u64>> =
        LazyLock::new(|| limit(&fs::read_to_string("/proc/self/cgroup").ok()?, Path::new("/sys/fs/cgroup")));
    *LIMIT
}

/// Each line of `groups` is `id:controllers:path`; that of version 2 has no controllers.
fn limit(groups: &str, mount: &Path) -> Option<u64> {
    let of_hierarchy = |line: &str| {
        let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
        let (root, files): (_, &[_]) = match controllers {
            "" => (mount.to_owned(), &["memory.max", "memory.high"]),
            _ if controllers.split(',').any(|name| name == "memory") => {
                (mount.join("memory"), &["memory.limit_in_bytes"])
            }
            _ => return None,
        };
        // A container may have its own group mounted at the root, under the host's path.
        let groups = Path::new(path.trim_start_matches('/')).ancestors().map(|group| root.join(group));
        let files = groups.flat_map(|group| files.iter().map(move |file| group.join(file)));
        files.filter_map(|file| fs::read_to_string(file).ok()?.trim().parse::<u64>().ok()).min()
    };
    // Version 1 writes a number near 2^63 for no limit.
    groups.lines().filter_map(of_hierarchy).min().filter(|bytes| *bytes < 1 << 60)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_from_the_own_group_upwards_counts() {
        let mount = tempfile::tempdir().unwrap();
        for (file, text) in [
            ("slurm/job_7/memory.max", "4000\n"),
            ("slurm/job_7/step_0/memory.max", "max\n"),
            ("slurm/job_8/memory.max", "100\n"),
            ("system.slice/memory.high", "3000\n"),
            ("memory/memory.limit_in_bytes", "9223372036854771712\n"),
            ("memory/slurm/job_9/memory.limit_in_bytes", "2000\n"),
        ] {
            let path = mount.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let of = |groups| limit(groups, mount.path());
        assert_eq!(of("0::/slurm/job_7/step_0\n"), Some(4000));
        assert_eq!(of("0::/system.slice/genomdb.service\n"), Some(3000));
        assert_eq!(of("5:cpu,cpuacct:/slurm/job_8\n4:memory:/slurm/job_9/step_0\n0::/\n"), Some(2000));
        assert_eq!(of("4:memory:/user\n0::/user\n"), None);
        fs::write(mount.path().join("memory.max"), "500\n").unwrap();
        assert_eq!(of("0::/\n"), Some(500));
    }
}
