//! Runs the tests in `tests/deployment`, which drive the files under `deploy` with their real tools.

use std::{path::Path, process::Command};

use genomdb_test_support::{has_program, python};

use crate::cluster::process::parts;

const GENOMDB: &str = env!("CARGO_BIN_EXE_genomdb");

#[track_caller]
fn check(file: &str, programs: &[&str]) {
    let Some(python) = python() else { return };
    if !programs.iter().copied().all(has_program) {
        return;
    }
    let directory = tempfile::tempdir().unwrap();
    let mut pytest = Command::new(python);
    pytest.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/deployment"));
    pytest.args(["-B", "-m", "pytest", file, "--basetemp"]).arg(directory.path());
    let (code, out, err) = parts(pytest.env("GENOMDB_BINARY", GENOMDB).output().unwrap());
    assert_eq!(code, 0, "{out}{err}");
}

#[test]
#[ignore = "soak"]
fn helm_chart() {
    check(
        "test_helm.py",
        &["helm", "kubectl", "kube-apiserver", "kube-controller-manager", "etcd", "openssl"],
    );
}

#[test]
fn image_and_compose_file() {
    check("test_compose.py", &["docker-compose", "shellcheck", "curl"]);
}

#[test]
#[ignore = "soak"]
fn five_containers() {
    check("test_containers.py", &["podman", "mmdebstrap", "docker-compose", "unshare", "ip", "samtools"]);
}

#[test]
#[ignore = "soak"]
fn pods_of_a_real_kubelet() {
    check(
        "test_pods.py",
        &["helm", "kubelet", "containerd", "coredns", "podman", "mmdebstrap", "unshare", "ip"],
    );
}

#[test]
fn start_under_a_supervisor() {
    check("test_start.py", &[]);
}

#[test]
fn systemd_unit_and_alerts() {
    check("test_service.py", &["systemd-analyze", "promtool", "curl"]);
}

#[test]
#[ignore = "soak"]
fn xtask_restarts_node_by_node() {
    check("test_watch.py", &[Path::new(GENOMDB).with_file_name("xtask").to_str().unwrap()]);
}
