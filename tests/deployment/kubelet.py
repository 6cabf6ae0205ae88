"""Stands in for a kubelet: runs the pods of one namespace as local processes, and reports their status."""

import base64
import re
import ssl
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from container import ENTRYPOINT, Container, Network
from control_plane import https

POLL_S = 0.2
# As a kubelet, probes accept any certificate.
PROBE_TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
PROBE_TLS.check_hostname, PROBE_TLS.verify_mode = False, ssl.CERT_NONE


class Kubelet:
    def __init__(self, plane, namespace, directory):
        self.plane, self.namespace, self.directory = plane, namespace, directory
        self.api = f"/api/v1/namespaces/{namespace}"
        self.network, self.ended, self.pool = Network(), threading.Event(), ThreadPoolExecutor(32)
        self.pods, self.tasks = {}, []
        # The containers of ready pods, by name. A request holds the lock, so it reaches no stopping pod.
        self.ready, self.routing = {}, threading.Lock()

    def __enter__(self):
        self.tasks.append(self.pool.submit(self.watch))
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.pool.shutdown()
        for task in self.tasks:
            task.result()

    def watch(self):
        while not self.ended.wait(POLL_S):
            for pod in self.plane.call("GET", f"{self.api}/pods")["items"]:
                is_new = pod["metadata"]["uid"] not in self.pods
                self.pods[pod["metadata"]["uid"]] = pod
                if is_new:
                    self.tasks.append(self.pool.submit(self.run_pod, pod))

    def secret(self, name):
        data = self.plane.call("GET", f"{self.api}/secrets/{name}")["data"]
        return {key: base64.b64decode(value).decode() for key, value in data.items()}

    def run_pod(self, pod):
        name, spec = pod["metadata"]["name"], pod["spec"]
        path = f"{self.api}/pods/{name}"
        self.plane.call("POST", f"{path}/binding", {"metadata": {"name": name}, "target": {"name": "local"}})
        containers = spec.get("initContainers", []) + spec["containers"]
        succeeded = all(self.run_container(pod, container) == 0 for container in containers)
        if spec["restartPolicy"] == "Never":
            self.report(pod, {"phase": "Succeeded" if succeeded else "Failed"})
        elif not self.ended.is_set():
            self.plane.call("DELETE", path, {"gracePeriodSeconds": 0})
            assert succeeded, f"{name} failed"

    def report(self, pod, status):
        self.plane.call("PATCH", f"{self.api}/pods/{pod['metadata']['name']}/status", {"status": status})

    def run_container(self, pod, spec):
        name, container = pod["metadata"]["name"], self.prepare(pod, spec)
        args = [re.sub(r"\$\((\w+)\)", lambda match: container.env[match[1]], arg) for arg in spec["args"]]
        print(time.strftime("%T"), name, *args[:2], flush=True)
        with container.start(args, spec.get("command", ENTRYPOINT)) as process:
            while process.poll() is None and not self.ended.wait(POLL_S):
                if "deletionTimestamp" in self.pods[pod["metadata"]["uid"]]["metadata"]:
                    with self.routing:
                        self.ready.pop(name, None)
                    container.exec(*spec["lifecycle"]["preStop"]["exec"]["command"])
                    process.terminate()
                    process.wait(pod["spec"]["terminationGracePeriodSeconds"])
                elif "readinessProbe" in spec and name not in self.ready and passes_probes(container, spec):
                    self.ready[name] = container
                    now = time.strftime("%FT%TZ", time.gmtime())
                    ready = {"type": "Ready", "status": "True", "lastTransitionTime": now}
                    self.report(pod, {"phase": "Running", "conditions": [ready]})
            return process.returncode

    def prepare(self, pod, spec):
        """Resolves the variables of a container, and fills its volumes."""
        name = pod["metadata"]["name"]
        fields = {"metadata.name": name, "metadata.labels['topology.kubernetes.io/zone']": ""}
        env = {
            entry["name"]: entry.get("value") or fields[entry["valueFrom"]["fieldRef"]["fieldPath"]]
            for entry in spec["env"]
        }
        volumes = {volume["name"]: volume for volume in pod["spec"]["volumes"]}
        mounts, files = {}, {}
        for mount in spec["volumeMounts"]:
            volume = volumes[mount["name"]]
            claim = volume.get("persistentVolumeClaim", {}).get("claimName")
            directory = self.directory / (claim or f"{pod['metadata']['uid']}/{mount['name']}")
            directory.mkdir(parents=True, exist_ok=True)
            mounts[mount["mountPath"]] = directory
            files |= {directory / file: text for file, text in self.contents(volume).items()}
        host = f"{name}.{pod['spec'].get('subdomain')}.{self.namespace}.svc"
        container = Container(self.network, host, mounts, env)
        for path, text in files.items():
            path.unlink(missing_ok=True)
            path.write_text(container.translate(text) if path.suffix == ".yaml" else text)
            path.chmod(0o440)
        return container

    def contents(self, volume):
        for kind, field in ("configMap", "name"), ("secret", "secretName"):
            source = volume.get(kind, {})
            if (
                source.get("optional")
                and self.plane.request("GET", f"{self.api}/{kind.lower()}s/{source[field]}")[0] == 404
            ):
                return {}
        if "configMap" in volume:
            return self.plane.call("GET", f"{self.api}/configmaps/{volume['configMap']['name']}")["data"]
        if "secret" in volume:
            data = self.secret(volume["secret"]["secretName"])
            return {item["path"]: data[item["key"]] for item in volume["secret"].get("items", [])} or data
        return {}


def passes_probes(container, spec):
    ports = {port["name"]: port["containerPort"] for port in spec["ports"]}
    for kind in ("startupProbe", "livenessProbe", "readinessProbe"):
        probe = spec[kind]["httpGet"]
        assert probe["scheme"] == "HTTPS"
        address = container.network.address(container.host, ports[probe["port"]])
        if https(address, PROBE_TLS, "GET", probe["path"])[0] != 200:
            return False
    return True
