"""Records a control plane of a release and one of its data planes, after two bundles and an order to drain.

`write` leaves cache.tar.xz (the data plane's cache), lists.tar.xz (a later cache, and sets.db), control-plane.tar.xz (a state directory),
certificates.tar.xz (the operator's TLS files for both) and fleet.json (what their APIs answered).
"""
import time
from pathlib import Path

from lab.appliance import eventually
from lab.fleet import OTHER, WEB, Fleet, Machine, opening
from lab.released_files import field_names, pack, state_of, write_json
from lab.released_gateway import LISTED, POLICY

CA_EXPIRY = "tls_intercept_ca_expiry_timestamp_seconds"


def fields_of(control: Machine, node: Machine) -> set[str]:
    """Lists the fields of the answers for which the OpenAPI document has no schema."""
    asked = [(node, "/cluster/status"), (control, "/cluster/nodes"), (control, "/api/v1/config/hash"),
             (control, "/api/v1/config/progress")]
    return {name for machine, path in asked for name in field_names(machine.get(path), path)}


def _record_lists(folder: Path, control: Machine, node: Machine) -> None:
    """Uses a third bundle, because a bundle with sets has no compiled tables."""
    control.ctl("feed", "add", "partners", "--file", "-", input=LISTED)
    node.await_version(control.push(POLICY))
    eventually(lambda: node.explain(LISTED, port=OTHER)["rule"] == "listed", "the data plane has the list")
    assert node.stop() == 0
    pack(folder / "lists.tar.xz", node.cache, *state_of(node).glob("sets.db*"))


def write(folder: Path) -> None:
    with Fleet("released-fleet") as fleet:
        control = fleet.control_plane().up()
        for words in (["generate"], ["generate", "--next"], ["activate"]):
            control.ctl("intercept-ca", *words)
        node = fleet.data_plane(control, ports=True).up()
        node.await_version(control.push(opening(OTHER)))
        status = node.await_version(control.push(opening(WEB)))
        eventually(lambda: (node.cache / "interception.key").exists() and node.metric(CA_EXPIRY), "it has an intermediate CA")
        control.ctl("nodes", "drain", status["node_id"])
        eventually(lambda: not node.check("draining")[0], "the data plane drains")
        write_json(folder / "fleet.json", {
            "time_s": int(time.time()), "fields": sorted(fields_of(control, node)),
            "cas": control.ctl("intercept-ca", "show"), "ca_expiry_s": node.metric(CA_EXPIRY),
            "token": control.ctl("auth", "token", "mint", "--sub", "monitor")["token"],
            "status": {key: status[key] for key in ("node_id", "epoch", "config_version", "config_hash_hex", "last_reload_error")}})
        assert (node.stop(), control.stop()) == (0, 0)
        assert (node.cache / "config.compiled").stat().st_size > 0, "the bundle came without compiled tables"
        pack(folder / "cache.tar.xz", *node.cache.iterdir())
        pack(folder / "control-plane.tar.xz", *state_of(control).iterdir())
        pack(folder / "certificates.tar.xz", *(file for file in fleet.directory.iterdir() if file.name != "ca.key"))
        _record_lists(folder, control.up(), node.up())
