"""The reference server refuses a configuration that needs authentication or TLS."""

import pytest

from tests.errors import is_one_error
from tests.implementation.server_config import read_configuration
from tests.implementation.servers import command
from zabcheck.cli.main import main
from zabcheck.formats import jute
from zabcheck.formats.config.java_properties import load_properties
from zabcheck.formats.jute import JuteReader
from zabcheck.formats.keeper_error import ErrorCode, KeeperError
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.ensemble import LocalEnsemble
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports
from zabcheck.implementation.quorum.reconfig_request import prepare_reconfig
from zabcheck.implementation.quorum_server import QuorumPeerMain
from zabcheck.implementation.security_settings import find_security_settings
from zabcheck.implementation.standalone import StandaloneServer

PROVIDERS = "org.apache.zookeeper.server.auth"
MEMBERS = "server.1=127.0.0.1:1:2;3\nserver.2=127.0.0.1:4:5;6"
REFUSED = [
    "enforce.auth.enabled=true",
    "enforce.auth.enabled = TRUE  \r",
    "enforce.auth.enabled: True",
    "enforce.auth.enabled true",
    "enforce.auth.\\\n  enabled=tr\\u0075e",
    "enforce.auth.enabled\\ =true",
    "enforce.auth.enabled=false\nenforce.auth.enabled=true",
    "enforce.auth.enabled=yes",
    "enforce.auth.enabled=true # production",
    "\ufeffenforce.auth.enabled=true",
    "zookeeper.enforce.auth.enabled=true",
    "-Dzookeeper.sessionRequireClientSASLAuth=true",
    "sessionRequireClientSaslAuth=true",
    "requireClientAuthScheme=sasl",
    f"authProvider.1={PROVIDERS}.SASLAuthenticationProvider",
    f"authProvider.x509={PROVIDERS}.X509AuthenticationProvider",
    "zookeeper.authProvider.own=com.example.IPAuthenticationProvider",
    "ensembleAuthName=production",
    "DigestAuthenticationProvider.enabled=false",
    "DigestAuthenticationProvider.enabled=yes",
    "DigestAuthenticationProvider.digestAlg=SHA3-256",
    "secureClientPort=2281",
    "secureClientPortAddress=127.0.0.1",
    "client.portUnification=true",
    "sslQuorum=true",
    "portUnification=true",
    "quorum.auth.enableSasl=true",
    "quorum.auth.learnerRequireSasl=true",
    "quorum.auth.serverRequireSasl=true",
    "server.1=127.0.0.1:1:2;3;2281",
    "server.1=[::1]:1:2:participant;;[::1]:2281",
]
ACCEPTED = [
    "enforce.auth.enabled=False\nenforce.auth.schemes=digest",
    "enforce.auth.enabled=true\nenforce.auth.enabled=false",
    "# enforce.auth.enabled=true\n!sslQuorum=true",
    "sessionRequireClientSASLAuth=no",
    "sslQuorum=false\nssl.quorum.keyStore.location=keys.jks\nportUnification=false",
    "quorum.auth.enableSasl=false\nquorum.auth.learner.saslLoginContext=QuorumLearner",
    f"authProvider.1={PROVIDERS}.DigestAuthenticationProvider",
    "DigestAuthenticationProvider.enabled=TRUE\nDigestAuthenticationProvider.digestAlg=SHA-1",
    "DigestAuthenticationProvider.superDigest=super:x\nsuperUser=root\nskipACL=yes",
    "4lw.commands.whitelist=srvr\nadmin.forceHttps=true\nadmin.portUnification=true",
    "server.1=127.0.0.1:1:2;3;",
]


@pytest.fixture
def write_config(tmp_path):
    def write(lines):
        path = tmp_path / "zoo.cfg"
        path.write_text(f"{lines}\ndataDir={tmp_path / 'data'}", encoding="utf-8")
        return path

    return write


@pytest.mark.parametrize("lines", REFUSED)
def test_refuses_to_start_even_when_quiet(write_config, tmp_path, capsys, lines):
    """The file has no clientPort, so a server that missed the setting would fail with another error."""
    path = write_config(lines)
    assert main(["server", str(path), "--quiet"]) == 2
    error = capsys.readouterr().err
    assert is_one_error(error)
    assert f"{path}:" in error
    assert "--insecure" in error
    assert not (tmp_path / "data").exists()


@pytest.mark.parametrize("lines", ACCEPTED)
def test_accepts_settings_that_require_nothing(write_config, lines):
    path = write_config(lines)
    assert find_security_settings(path, load_properties(path)) == []


@pytest.mark.parametrize("name", ["zoo.cfg.dynamic.100000000", "zoo.cfg.dynamic.next"])
def test_finds_a_secure_port_in_a_dynamic_file(write_config, tmp_path, name):
    (tmp_path / "zoo.cfg.dynamic.100000000").write_text(MEMBERS)
    (tmp_path / name).write_text(f"{MEMBERS};2281")
    path = write_config("dynamicConfigFile=zoo.cfg.dynamic.100000000")
    found = find_security_settings(path, load_properties(path))
    assert [line.location for line in found] == [f"{tmp_path / name}:2"]


@pytest.mark.parametrize(("server", "members"), [(StandaloneServer, ""), (QuorumPeerMain, MEMBERS)])
def test_server_classes_refuse(write_config, server, members):
    configuration = read_configuration(write_config(f"clientPort=3\nsslQuorum=true\n{members}"))
    with pytest.raises(ServerError, match="sslQuorum"):
        server(configuration)


def test_local_ensemble_refuses_before_it_writes(tmp_path):
    with pytest.raises(ServerError, match="sslQuorum"):
        LocalEnsemble(EnsembleLayout(tmp_path, settings=("sslQuorum=true",)))
    assert list(tmp_path.iterdir()) == []
    ensemble = LocalEnsemble(EnsembleLayout(tmp_path, settings=("sslQuorum=true",), insecure=True))
    assert "--insecure" in ensemble.command(1)


def test_run_refuses_a_setting(tmp_path, capsys):
    assert main(["run", "--data", str(tmp_path), "--quiet", "--set", "enforce.auth.enabled=true"]) == 2
    assert "--insecure" in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("edit", ["\nenforce.auth.enabled=true\n", ";2281\n"])
def test_run_refuses_if_one_existing_server_requires_security(tmp_path, capsys, edit):
    EnsembleLayout(tmp_path, client_port=free_ports(3)[0]).write()
    path = tmp_path / "s3" / "zoo.cfg"
    path.write_text(text := path.read_text().rstrip() + edit)
    assert main(["run", "--data", str(tmp_path), "--quiet"]) == 2
    assert f"{path}:" in capsys.readouterr().err
    assert path.read_text() == text


@pytest.mark.servers
def test_insecure_starts_with_a_warning(write_config):
    path = write_config(f"clientPort={free_ports(1)[0]}\nenforce.auth.enabled=true")
    with command("server", str(path), "--insecure") as process:
        try:
            assert "not enforcing enforce.auth.enabled" in process.stderr.readline()
            assert "serving clients" in process.stderr.readline()
        finally:
            process.terminate()
    assert process.returncode == 0


@pytest.mark.parametrize("field", [0, 2], ids=["joining", "new members"])
def test_reconfig_rejects_a_secure_port(field):
    fields = [jute.NULL] * 3
    fields[field] = jute.encode_string(f"{MEMBERS};2281".replace("\n", ","))
    request = JuteReader("a request", b"".join(fields) + jute.encode_long(-1))
    with pytest.raises(KeeperError) as error:
        prepare_reconfig(None, 1, request)  # rejected before the leader's state is read
    assert error.value.code == ErrorCode.BAD_ARGUMENTS
