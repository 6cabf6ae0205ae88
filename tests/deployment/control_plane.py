"""A Kubernetes control plane on the loopback: etcd, the API server, and the controllers of workloads."""

import http.client
import json
import secrets
import ssl
from contextlib import closing

from container import PATIENCE_S, Network, run, running, until


def https(address, context, method, path, body=None, headers=None):
    """Returns the status and the text of a response, or 0 and the reason that there is none."""
    host = address.replace("127.0.0.1", "localhost")
    try:
        with closing(http.client.HTTPSConnection(host, context=context, timeout=PATIENCE_S)) as connection:
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
            return response.status, response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return 0, repr(error)


class ControlPlane:
    def __init__(self, stack, directory, controllers="statefulset,job,disruption", **api_flags):
        def start(program, **flags):
            log = stack.enter_context((directory / f"{program}.log").open("w"))
            flags = [f"--{name.replace('_', '-')}={value}" for name, value in flags.items()]
            return stack.enter_context(running(program, *flags, stdout=log, stderr=log))

        self.start = start
        self.directory, self.network, self.token = directory, Network(), secrets.token_hex()
        self.address = self.network.address("api", 6443)
        self.kubeconfig = directory / "kubeconfig"
        cert, key, tokens = self.write_credentials()
        self.context = ssl.create_default_context(cafile=cert)
        etcd, peer = (f"http://{self.network.address('etcd', port)}" for port in (2379, 2380))
        start(
            "etcd",
            data_dir=directory / "etcd",
            listen_client_urls=etcd,
            advertise_client_urls=etcd,
            listen_peer_urls=peer,
            initial_advertise_peer_urls=peer,
            initial_cluster=f"default={peer}",
        )
        server = start(
            "kube-apiserver",
            etcd_servers=etcd,
            bind_address="127.0.0.1",
            secure_port=self.address.split(":")[1],
            endpoint_reconciler_type="none",
            tls_cert_file=cert,
            tls_private_key_file=key,
            token_auth_file=tokens,
            service_account_issuer=f"https://{self.address}",
            service_account_key_file=key,
            service_account_signing_key_file=key,
            disable_admission_plugins="ServiceAccount",
            **{"advertise_address": "127.0.0.1"} | api_flags,
        )
        until(lambda: server.poll() is not None or self.request("GET", "/readyz")[0] == 200)
        assert server.poll() is None, (directory / "kube-apiserver.log").read_text()
        start(
            "kube-controller-manager",
            kubeconfig=self.kubeconfig,
            secure_port=0,
            leader_elect="false",
            controllers=controllers,
        )

    def write_credentials(self):
        cert, key, tokens = (self.directory / name for name in ("cert.pem", "key.pem", "tokens.csv"))
        request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=api"
        names = "subjectAltName=DNS:localhost,IP:127.0.0.1"
        run("openssl", *request.split(), "-addext", names, "-keyout", key, "-out", cert)
        tokens.write_text(f"{self.token},test,test,system:masters\n")
        cluster = {"server": f"https://{self.address}", "certificate-authority": str(cert)}
        config = {
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }
        self.kubeconfig.write_text(json.dumps(config))
        return cert, key, tokens

    def request(self, method, path, body=None):
        kind = "merge-patch+json" if method == "PATCH" else "json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": f"application/{kind}"}
        return https(self.address, self.context, method, path, body and json.dumps(body), headers)

    def call(self, method, path, body=None):
        status, text = self.request(method, path, body)
        assert 200 <= status < 300, f"{method} {path}: {text}"
        return json.loads(text)

    def client(self, program, *args, code=0):
        """Runs helm or kubectl."""
        return run(program, f"--kubeconfig={self.kubeconfig}", *args, env={"HOME": self.directory}, code=code)
