"""A certificate authority for tests with TLS on loopback. Needs openssl."""

import contextlib
import os
import ssl
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any
from unittest import mock

from lib import servers


def java_tls_options(trusted: Path) -> list[str]:
    """With these Java's remoting client checks the servers' certificate."""
    return ["-Dtls.enable=true", "-Dtls.test.mode.enable=false", "-Dtls.client.authServer=true",
            f"-Dtls.client.trustCertPath={trusted}"]


class Authority:
    """Issues the certificate of all servers, for 127.0.0.1 and `more_ips`."""

    def __init__(self, directory: Path, more_ips: Sequence[str] = ()):
        self.ips = ",".join(f"IP:{ip}" for ip in ("127.0.0.1", *more_ips))
        self.directory, self.certificate = directory, directory / "ca.pem"
        self.make("ca", "-subj", "/CN=test authority")
        self.issue()

    def make(self, name: str, *more: str) -> None:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-days", "90", "-keyout",
                        f"{name}.key", "-out", f"{name}.pem", *more],
                       cwd=self.directory, capture_output=True, check=True)

    def issue(self) -> bytes:
        """Replaces the servers' files; returns the new certificate as DER."""
        self.make("new", "-subj", "/CN=localhost", "-CA", "ca.pem", "-CAkey", "ca.key",
                  "-addext", f"subjectAltName={self.ips},DNS:localhost",
                  "-addext", "basicConstraints=CA:FALSE",
                  # testssl.sh demands such an address. Nothing fetches from it.
                  "-addext", "crlDistributionPoints=URI:http://localhost/ca.crl")
        for suffix in ("key", "pem"):
            (self.directory / f"new.{suffix}").replace(self.directory / f"server.{suffix}")
        return ssl.PEM_cert_to_DER_cert((self.directory / "server.pem").read_text())

    def served_at(self, port: int) -> bytes:
        try:
            return ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate(
                ("127.0.0.1", port), ca_certs=str(self.certificate), timeout=60))
        except OSError as error:
            raise servers.Trouble(f"a TLS handshake at port {port}: {error}") from error

    def client_options(self) -> list[str]:
        return java_tls_options(self.certificate)

    def used_by_servers(self, mode: str) -> contextlib.AbstractContextManager[Any]:
        """Meanwhile our programs start with TLS. Replicas take nothing else."""
        file = self.directory / "tls.properties"
        servers.write_properties(file, {
            "tls.server.mode": mode, "tls.server.certPath": self.directory / "server.pem",
            "tls.server.keyPath": self.directory / "server.key", "tls.enable": "true",
            "tls.client.trustCertPath": self.certificate, "tls.replication.mode": "enforcing"})
        return mock.patch.dict(os.environ, JAVA_OPT=f"-Dtls.config.file={file}")
