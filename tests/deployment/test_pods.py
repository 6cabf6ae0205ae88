"""The chart in real pods: a kubelet, containerd and CoreDNS, as root, in namespaces of the test. There is no kube-proxy,
so only the headless service has an address that works."""

import base64
import ctypes
import json
import os
import shutil
import signal
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import pytest
from container import DEPLOY, GENOMDB, PATIENCE_S, ROOT, run, running, until
from control_plane import ControlPlane
from sync import CHART, render, sync
from test_containers import start_engine

CLONE_NEWNET = 0x40000000
TIMEOUT = f"--timeout={PATIENCE_S}s"
SMALL = "--set=resources.requests.cpu=100m,resources.requests.memory=256Mi,separateHosts=false,minReadySeconds=0,shutdownDelaySeconds=0"
# The address of the machine, the network of the pods, and that of the services.
NETWORKS = {
    "IPv4": ("10.88.0.1", "10.88.0.0/24", "10.96.0.0/24"),
    "IPv6": ("fd00:88::1", "fd00:88::/64", "fd00:96::/112"),
}
# The first process of the namespaces. The control groups stay below those of the test, and the kubelet, which would change
# settings of the kernel, finds files with the values that it wants.
NODE = """
set -e
groups=$(grep -E '^\\S+ \\S+ cgroup2? ' /proc/mounts)
mount -t tmpfs tmpfs /sys/fs/cgroup
echo "$groups" | while read -r name path type options _; do mkdir -p "$path"; mount -t "$type" -o "$options" "$name" "$path"; done
for path in /run /var/log /var/lib; do mount -t tmpfs tmpfs $path; done
for path in /proc/sys/vm /proc/sys/kernel; do mount --bind -o ro $path $path; done
for pair in kernel/panic=10 kernel/panic_on_oops=1 vm/overcommit_memory=1; do
    file=$(mktemp -p /run) && echo "${pair#*=}" >"$file" && mount --bind "$file" "/proc/sys/${pair%=*}"
done
mount --make-rshared /
ip link set lo up
ip link add pods type bridge
ip address add "$ADDRESS" dev pods $NODAD
ip link set pods up
containerd --config containerd.toml >containerd.log 2>&1 &
for image in "$IMAGES"/*.tar; do ctr --namespace k8s.io images import "$image" >/dev/null; done
touch ready
read -r _
kubelet --config kubelet.json --kubeconfig kubeconfig --root-dir "$PWD/kubelet" --hostname-override node \\
    --node-ip "${ADDRESS%/*}" >kubelet.log 2>&1
"""
CONTAINERD = """
version = 2
root = "{0}/containerd"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:local"
restrict_oom_score_adj = true
disable_apparmor = true
disable_hugetlb_controller = true
cni = {{bin_dir = "/usr/lib/cni", conf_dir = "{0}/cni"}}
"""
KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
    "authorization": {"mode": "AlwaysAllow"},
    "cgroupsPerQOS": False,
    "enforceNodeAllocatable": [],
    "failSwapOn": False,
    "failCgroupV1": False,
    "featureGates": {"KubeletInUserNamespace": True},
    "makeIPTablesUtilChains": False,
    "imageGCHighThresholdPercent": 100,
    "evictionHard": {"nodefs.available": "0%", "imagefs.available": "0%"},
    "clusterDomain": "cluster.local",
    "resolvConf": "",
}


@pytest.fixture(scope="module")
def images(tmp_path_factory):
    """Builds deploy/Dockerfile, and from it the image that holds the namespaces of a pod."""
    directory, images = tmp_path_factory.mktemp("podman"), tmp_path_factory.mktemp("images")
    with ExitStack() as stack:
        inside, deploy = start_engine(stack, directory), shutil.copytree(DEPLOY, directory / "clone/deploy")
        run("strip", "-o", deploy / "bin/genomdb", GENOMDB)
        (deploy / "pause").write_text('FROM debian:bookworm-slim\nENTRYPOINT ["sleep", "infinity"]\n')
        for file, name in (
            ("Dockerfile", "docker.io/library/genomdb:local"),
            ("pause", "localhost/pause:local"),
        ):
            podman = ("podman", "--remote", f"--url=unix://{directory}/socket")
            inside(
                *podman,
                "build",
                "-q",
                "--build-arg=BINARIES=prebuilt",
                "-f",
                deploy / file,
                "-t",
                name,
                deploy.parent,
            )
            inside(*podman, "save", "-q", "-o", images / f"{file}.tar", name)
    return images


def enter_network(path):
    with open(path) as namespace:
        assert ctypes.CDLL(None).setns(namespace.fileno(), CLONE_NEWNET) == 0


def start_node(stack, directory, images, family):
    """Returns the control plane. Until the stack ends, this thread and its processes are in the network of the node."""
    address, pods, services = NETWORKS[family]
    (directory / "containerd.toml").write_text(CONTAINERD.format(directory))
    (directory / "kubelet.json").write_text(
        json.dumps(KUBELET | {"clusterDNS": [address], "address": address})
    )
    addresses = {"type": "host-local", "ranges": [[{"subnet": pods}]], "dataDir": f"{directory}/addresses"}
    bridge = {"cniVersion": "1.0.0", "name": "pods", "type": "bridge", "bridge": "pods", "ipam": addresses}
    (directory / "cni").mkdir()
    (directory / "cni/pods.conf").write_text(json.dumps(bridge))
    env = {
        "ADDRESS": f"{address}/{pods.split('/')[1]}",
        "NODAD": "nodad" * (family == "IPv6"),
        "IMAGES": images,
    }
    unshare = ("unshare", "--net", "--pid", "--cgroup", "--uts", "--mount-proc", "--kill-child")
    node = stack.enter_context(running(*unshare, "sh", "-c", NODE, env=env, cwd=directory, stdin=-1))
    until(lambda: (directory / "ready").exists() or node.poll() is not None)
    assert node.poll() is None
    outside = stack.enter_context(open("/proc/self/ns/net"))  # noqa: SIM115
    stack.callback(enter_network, f"/proc/self/fd/{outside.fileno()}")
    enter_network(f"/proc/{node.pid}/ns/net")
    flags = {"service_cluster_ip_range": services, "kubelet_preferred_address_types": "InternalIP"}
    plane = ControlPlane(stack, directory, "*", advertise_address=address, **flags)
    plane.start("kube-scheduler", kubeconfig=plane.kubeconfig, secure_port=0, leader_elect="false")
    (directory / "Corefile").write_text(
        f". {{\nkubernetes cluster.local {{\nkubeconfig {plane.kubeconfig} test\nttl 1\n}}\n}}\n"
    )
    plane.start("coredns", conf=directory / "Corefile")
    print(file=node.stdin, flush=True)
    until(lambda: plane.request("GET", "/api/v1/nodes/node")[0] == 200 or node.poll() is not None)
    plane.client("kubectl", "wait", "node/node", "--for=condition=ready", TIMEOUT)
    return plane


def add_volumes(plane, directory, count):
    anywhere = {
        "nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/os", "operator": "Exists"}]}]
    }
    for number in range(count):
        (path := Path(directory / f"volume{number}")).mkdir()
        spec = {
            "capacity": {"storage": "100Gi"},
            "accessModes": ["ReadWriteOnce"],
            "local": {"path": os.fspath(path)},
        }
        volume = {"metadata": {"name": path.name}, "spec": spec | {"nodeAffinity": {"required": anywhere}}}
        plane.call("POST", "/api/v1/persistentvolumes", volume)


@pytest.mark.parametrize("family, tool", [("IPv4", "helm"), ("IPv6", "sync")])
def test_four_pods_load_a_bam_and_become_three(images, stack, tmp_path, family, tool):
    signal.alarm(4 * PATIENCE_S)
    plane = start_node(stack, tmp_path, images, family)
    labels = {"pod-security.kubernetes.io/enforce": "restricted"}
    plane.call("POST", "/api/v1/namespaces", {"metadata": {"name": "lab", "labels": labels}})
    add_volumes(plane, tmp_path, 4)

    def client(program, *args):
        return plane.client(program, "--namespace=lab", *args)

    def deploy(nodes):
        values = (SMALL, f"--set=nodes={nodes},replicationFactor=3,ipFamily={family}")
        if tool == "sync":
            return sync(client, render("genomdb", "lab", *values, "--set=userId=1000660000"), tmp_path)
        return client("helm", "upgrade", "--install", "genomdb", CHART, *values, "--wait", TIMEOUT)

    in_pod = partial(client, "kubectl", "exec", "genomdb-0", "--")
    deploy(4)
    in_pod("genomdb", "cluster", "settings", "--moves-per-minute=600")
    client("kubectl", "cp", ROOT / "examples/data/NA12878.chr11_chr20.bam", "genomdb-0:/tmp/reads.bam")
    in_pod("genomdb", "load", "/tmp/reads.bam")
    deploy(3)
    nodes = json.loads(in_pod("genomdb", "cluster", "status", "--json"))["nodes"]
    states = {node["address"].split(".")[0]: node["state"] for node in nodes}
    assert states == {f"genomdb-{number}": "active" for number in range(3)}
    token = base64.b64decode(
        client("kubectl", "get", "secret/genomdb-admin", "--output=jsonpath={.data.token}")
    )
    request = (
        "-sk",
        "-H",
        f"Authorization: Bearer {token.decode()}",
        "-d",
        "SELECT count(*) AS n FROM reads",
    )
    assert in_pod("curl", *request, "https://genomdb-2.genomdb-nodes:7480/v1/query?format=csv") == "n\n3278\n"
    client("kubectl", "delete", "statefulset/genomdb", "--cascade=foreground", TIMEOUT)
