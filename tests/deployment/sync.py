"""Deploys the chart as Argo CD does by its documentation: every sync renders it, and runs the hooks of both an installation
and an upgrade."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import yaml
from container import DEPLOY, PATIENCE_S, run

CHART = DEPLOY / "helm/genomdb"


def render(name: str, namespace: str, *values: str) -> list[dict[str, Any]]:
    text = run("helm", "template", name, CHART, f"--namespace={namespace}", *values)
    return [own for own in yaml.safe_load_all(text) if own]


def sync(client: Callable[..., str], objects: list[dict[str, Any]], directory: Path) -> None:
    """Secrets keep their data, as with the `ignoreDifferences` of the manual."""

    def phase(own: dict[str, Any]) -> str:
        return (own["metadata"].get("annotations") or {}).get("helm.sh/hook", "").split("-")[0]

    file, timeout = directory / "objects.json", f"--timeout={PATIENCE_S}s"
    secrets = client("kubectl", "get", "secrets", "--output=name").split()
    objects = [own for own in objects if f"{own['kind'].lower()}/{own['metadata']['name']}" not in secrets]
    for wanted in "pre", "", "post":
        file.write_text("\n".join(json.dumps(own) for own in objects if phase(own) == wanted))
        client("kubectl", "apply", f"--filename={file}")
        if wanted:
            client("kubectl", "wait", f"--filename={file}", "--for=condition=complete", timeout)
            client("kubectl", "delete", f"--filename={file}", "--wait=false")
        else:
            client("kubectl", "rollout", "status", "statefulset/genomdb", timeout)
