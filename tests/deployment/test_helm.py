"""The chart, installed by helm into a real control plane whose pods run as local processes."""

import json
import secrets
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
from container import DEPLOY, PATIENCE_S, ROOT, run, until
from control_plane import ControlPlane, https
from kubelet import Kubelet
from sync import render, sync

CHART = DEPLOY / "helm/genomdb"
HA = f"--values={CHART}/values-ha.yaml"
QUICK = "--set=shutdownDelaySeconds=0,minReadySeconds=0"
TIMEOUT = f"--timeout={PATIENCE_S}s"


@pytest.fixture(scope="module")
def plane(tmp_path_factory):
    with ExitStack() as stack:
        yield ControlPlane(stack, tmp_path_factory.mktemp("plane"))


@pytest.fixture
def release(plane, stack, tmp_path):
    name = f"test-{secrets.token_hex(4)}"
    labels = {"pod-security.kubernetes.io/enforce": "restricted"}
    plane.call("POST", "/api/v1/namespaces", {"metadata": {"name": name, "labels": labels}})
    return Release(stack.enter_context(Kubelet(plane, name, tmp_path)))


class Release:
    def __init__(self, kubelet):
        self.kubelet = kubelet

    def client(self, program, *args, code=0):
        return self.kubelet.plane.client(program, f"--namespace={self.kubelet.namespace}", *args, code=code)

    def install(self, *args):
        self.client("helm", "install", "genomdb", CHART, QUICK, TIMEOUT, *args)
        self.connect()

    def connect(self):
        self.tls = ssl.create_default_context(cadata=self.kubelet.secret("genomdb-client-tls")["ca.crt"])
        self.headers = {"Authorization": f"Bearer {self.kubelet.secret('genomdb-admin')['token']}"}
        self.wait()

    def upgrade(self, values):
        self.client("helm", "upgrade", "genomdb", CHART, "--reuse-values", TIMEOUT, f"--set={values}")
        self.wait()

    def wait(self):
        self.client("kubectl", "rollout", "status", "statefulset/genomdb", TIMEOUT)

    def exec(self, *args, code=0):
        return self.kubelet.ready["genomdb-0"].exec("genomdb", *args, code=code)

    def members(self):
        status = json.loads(self.exec("cluster", "status", "--json"))
        assert {node["state"] for node in status["nodes"]} == {"active"}
        return [node["id"] for node in status["nodes"]]

    def voters(self):
        ranges = json.loads(self.exec("cluster", "ranges", "--json"))["ranges"]
        return {node for entry in ranges for node in entry["voters"]}

    def post(self, path, body, turn=0):
        with self.kubelet.routing:
            pods = list(self.kubelet.ready.values())
            address = pods[turn % len(pods)].translate("0.0.0.0:7480")
            return https(address, self.tls, "POST", path, body, self.headers)


@contextmanager
def traffic(release):
    """Writes and queries through all ready pods in turn, without retries."""

    def send():
        turn = 0
        while not ended.wait(0.2):
            turn += 1
            status, text = release.post("/v1/kv/turns/add", "1", turn)
            assert (status, text) == (200, f'{{"value":{turn}}}')
            query = "SELECT count(*) AS n FROM reads WHERE mapq >= 0"
            assert release.post("/v1/query?format=csv", query, turn) == (200, "n\n3278\n")
        return 2 * turn

    ended = threading.Event()
    with ThreadPoolExecutor() as pool:
        sent = pool.submit(send)
        try:
            yield
        finally:
            ended.set()
    assert sent.result() > 20
    print(f"{sent.result()} requests succeeded")


def test_lint_and_invalid_values(plane):
    for values in ([], [HA, "--set=backup.schedule=@daily,backup.url=s3://bucket/backup"]):
        plane.client("helm", "lint", "--strict", CHART, *values)
    for values, message in [
        ("replicationFactor=3", "at most `nodes`"),
        ("backup.schedule=@daily", "either backup.url or backup.claim"),
        ("config.data=x", "set by the chart"),
        ("production=true", "needs encryptionKeySecret"),
        ("encryptionKeySecrets=key", "encryptionKeySecrets"),
        ("backup.keep=0", "keep"),
    ]:
        assert message in plane.client("helm", "template", CHART, f"--set={values}", code=1)


def test_labels_the_user_and_the_network_are_values():
    values = "podLabels.use=true,commonLabels.team=lab,userId=auto,ipFamily=IPv6,service.sessionAffinity=None"
    objects = render("1000g", "default", f"--set={values},backup.schedule=@daily,backup.claim=backups")
    assert all(own["metadata"]["labels"]["team"] == "lab" for own in objects)
    assert all(own["metadata"]["name"].startswith("genomdb-1000g") for own in objects)
    specs = [own["spec"] for own in objects if own["kind"] in ("StatefulSet", "Job", "CronJob")]
    pods = [spec.get("jobTemplate", {"spec": spec})["spec"]["template"] for spec in specs]
    assert [pod["metadata"]["labels"]["use"] for pod in pods] == ["true"] * 5
    for text in "runAsUser", '"fsGroup"', "0.0.0.0", "127.0.0.1", "ClientIP":
        assert text not in json.dumps(objects)


def test_the_output_of_helm_template_is_applied_without_hooks(release, tmp_path):
    def apply(*values, code=0):
        (tmp_path / "all.json").write_text("\n".join(map(json.dumps, render("genomdb", namespace, *values))))
        return release.client("kubectl", "apply", f"--filename={tmp_path}/all.json", code=code)

    namespace, values = release.kubelet.namespace, (QUICK, "--set=hooks=false")
    apply(*values)
    release.client("kubectl", "wait", "job", "--all", "--for=condition=complete", TIMEOUT)
    release.connect()
    assert release.post("/v1/query", "SELECT 1")[0] == 200
    assert apply(*values, code=1).count("field is immutable") == 2
    own = "adminTokenSecret=genomdb-admin,tls.clusterSecret=genomdb-cluster-tls,tls.clientSecret=genomdb-client-tls"
    apply(*values, HA, f"--set={own}")
    release.client("kubectl", "wait", "job", "--all", "--for=condition=complete", TIMEOUT)
    assert release.members() == [1, 2, 3]


def test_every_sync_runs_all_hooks(release, tmp_path):
    for nodes in 4, 4, 3:
        sync(
            release.client,
            render("genomdb", release.kubelet.namespace, HA, QUICK, f"--set=nodes={nodes}"),
            tmp_path,
        )
        assert len(release.members()) == nodes
        release.exec("cluster", "settings", "--moves-per-minute=600")


def test_a_release_for_production_with_a_dot_in_its_name(plane):
    values = "--set=production=true,encryptionKeySecret=key,nodes=5,replicationFactor=3"
    text = plane.client("helm", "install", "lab.v2", CHART, values, "--no-hooks")
    assert ("does not tell pods their zone" in text) == (int(plane.call("GET", "/version")["minor"]) < 35)
    assert "--production" in plane.client("kubectl", "get", "statefulset/lab-v2-genomdb", "--output=json")
    assert plane.client("kubectl", "get", "service/lab-v2-genomdb-nodes")
    plane.client("helm", "uninstall", "lab.v2", "--no-hooks")


def test_one_node_with_a_key_and_backups(release, tmp_path):
    key = secrets.token_hex(32)
    release.client("kubectl", "create", "secret", "generic", "key", f"--from-literal=key={key}")
    release.install(
        "--set=encryptionKeySecret=key,backup.schedule=@daily,backup.claim=backups",
        "--set=extraEnv[0].name=GENOMDB_LOG,extraEnv[0].value=warn",
    )
    assert release.post("/v1/query", "CREATE TABLE notes AS VALUES ('kept')")[0] == 200
    release.headers = {}
    assert release.post("/v1/query", "SELECT 1")[0] == 401
    release.client("kubectl", "create", "job", "backup", "--from=cronjob/genomdb-backup")
    release.client("kubectl", "wait", "job/backup", "--for=condition=complete", TIMEOUT)
    for pod in release.kubelet.pods.values():
        for spec in pod["spec"].get("initContainers", []) + pod["spec"]["containers"]:
            env = release.kubelet.prepare(pod, spec).env
            assert (Path(env["GENOMDB_ENCRYPTION_KEY_FILE"]).read_text(), env["GENOMDB_LOG"]) == (key, "warn")
    env |= {"GENOMDB_CONNECT": "", "GENOMDB_DATA": tmp_path / "restored"}
    run("genomdb", "restore", tmp_path / "backups/genomdb", env=env)
    assert "kept" in run("genomdb", "query", "FROM notes", env=env)


def test_scaling_and_a_rolling_update_fail_no_request(release):
    def starts():
        return sum(pod["spec"]["restartPolicy"] == "Always" for pod in list(release.kubelet.pods.values()))

    release.install(HA)
    budget = ("get", "pdb/genomdb", "--output=jsonpath={.status.expectedPods} {.status.disruptionsAllowed}")
    until(lambda: release.client("kubectl", *budget) == "3 1")
    bam = (ROOT / "examples/data/NA12878.chr11_chr20.bam").read_bytes()
    assert release.post("/v1/load?table=reads", bam)[0] in (200, 201)
    release.exec("cluster", "settings", "--moves-per-minute=600")
    assert "too few for 3" in release.exec("cluster", "resize", "127.0.0.1:7400", "--drain-only", code=1)
    with traffic(release):
        release.upgrade("nodes=5")
        until(lambda: {4, 5} & release.voters())
        release.upgrade("nodes=3")
        assert (release.members(), starts()) == ([1, 2, 3], 5)
        release.upgrade("config.queries.heavy_max=3")
        assert (release.members(), starts()) == ([1, 2, 3], 8)
        # The fourth pod finds the volume of a removed node.
        release.upgrade("nodes=4")
        assert release.members() == [1, 2, 3, 6]
