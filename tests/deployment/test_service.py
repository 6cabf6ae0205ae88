"""The systemd unit, and the alert rules against the metrics of its server."""

import re
from subprocess import PIPE

from container import DEPLOY, GENOMDB, ROOT, Container, Network, read_until, run, until

UNIT = (DEPLOY / "debian/genomdb.service").read_text()
RULES = (DEPLOY / "prometheus/alerts.yaml").read_text()


def test_systemd_accepts_the_unit(tmp_path):
    unit = tmp_path / "genomdb.service"
    unit.write_text(UNIT.replace("/usr/bin/genomdb", str(GENOMDB)))
    run("systemd-analyze", "verify", "--recursive-errors=no", unit)


def test_each_alert_fires_and_has_a_runbook():
    tests = DEPLOY / "prometheus/alerts.test.yaml"
    run("promtool", "test", "rules", tests)
    alerts = re.findall(r"alert: (\w+)", RULES)
    assert set(re.findall(r'alertname="(\w+)"', tests.read_text())) == set(alerts)
    assert re.findall(r"## (\w+)", (ROOT / "docs/guides/runbook.md").read_text()) == alerts
    assert re.findall(r"docs/guides/runbook.md#(\w+)", RULES) == [alert.lower() for alert in alerts]


def test_the_service_has_each_metric_of_the_rules(stack, tmp_path):
    node = Container(Network(), "node", {"/etc/genomdb": tmp_path, "/var/lib/genomdb": tmp_path}, {})
    node.env = {}
    (tmp_path / "genomdb.yaml").write_text(node.translate((DEPLOY / "debian/genomdb.yaml").read_text()))
    args = re.search(r"ExecStart=/usr/bin/genomdb (.*)", UNIT)[1].split()
    read_until(stack.enter_context(node.start(args, stdout=PIPE)).stdout, "listens")
    node.exec("curl", "-fs", "-d", "SELECT 1", "http://127.0.0.1:7480/v1/query")

    def scrape():
        page = node.exec("curl", "-fs", "http://127.0.0.1:7480/metrics")
        return 'genomdb_cluster_member_live{node_id="1"} 1' in page and page

    page = until(scrape)
    used = set(re.findall(r"\b(?:genomdb|process)_\w+", RULES))
    assert len(used) > 10
    assert used <= set(re.findall(r"^\w+", page, re.MULTILINE))
    assert 0 < float(re.search(r'disk_used_ratio\{node_id="1"\} (.*)', page)[1]) < 1
