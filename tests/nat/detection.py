"""Nodes know the type of their NAT from what peers say, and tell strangers by STUN how they are seen."""
import os
import re
import shutil
import subprocess

from libnat import PORT, Lab, NatSwarm, enter
from libswarm import check, main, wait_for

TYPES = {"none": "none", "fw": "none", "fullcone": "endpoint-independent", "portres": "endpoint-independent", "portrand": "endpoint-independent",
         "cgneim": "endpoint-independent", "adm": "endpoint-dependent", "symmetric": "endpoint-dependent", "cgnat": "endpoint-dependent"}


def output(lab, host, *command):
    return subprocess.run(lab.inside(host) + list(command), capture_output=True, text=True, timeout=30, check=False).stdout


def nodes_know_the_type_of_their_nat():
    with Lab("/".join(TYPES), pubs=4) as lab, NatSwarm(lab) as swarm:
        swarm.start_public(4)
        hosts = [chr(ord("a") + i) for i in range(len(TYPES))]
        for node, kind in zip(swarm.start_in(*hosts), TYPES):
            def told(log=node.dir + ".log"):
                return re.findall(r"nat\.type mapping=(\S+)", open(log, errors="replace").read())
            got = wait_for(f"the type of {kind}", told, 20)
            check(got == [TYPES[kind]], f"{kind} is {got}")
        return f"{len(TYPES)} types"


def strangers_learn_from_a_node_how_they_are_seen():
    if not shutil.which("turnutils_stunclient"):
        check(os.environ.get("CI") != "true", "no coturn")
        return "SKIPPED: no coturn"
    with Lab("portres/symmetric", pubs=2) as lab, NatSwarm(lab) as swarm:
        swarm.start_public(1)
        server = lab.address("pub1")
        for host in "ab":
            told = output(lab, host, "turnutils_stunclient", "-p", str(PORT), server)
            check(f"UDP reflexive addr: {lab.address(host)}:" in told, f"turnutils_stunclient: {told}")
            told = output(lab, host, "turnutils_natdiscovery", "-m", "-p", str(PORT), server)
            check(f"UDP reflexive addr: {lab.address(host)}:" in told, f"turnutils_natdiscovery: {told}")
        key = os.path.join(swarm.dir, "key")
        with open(key, "w", encoding="ascii", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
            file.write(os.urandom(32).hex())
        swarm.start_in("pub2", options=["--network-key", key])
        asked = lab.popen("a", "turnutils_stunclient", "-p", str(PORT), lab.address("pub2"), stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        try:
            told = asked.communicate(timeout=2)[0]
        except subprocess.TimeoutExpired:
            asked.kill()
            told = asked.communicate()[0]
        check(b"reflexive" not in told, f"a network with a key tells strangers {told}")
        return None


if __name__ == "__main__":
    enter()
    main(nodes_know_the_type_of_their_nat, strangers_learn_from_a_node_how_they_are_seen)
