"""The part of the matrix that `make test` runs: each promise on one topology, with all its protocols and variants."""

from topologies import TOPOLOGIES

# Promises that agree on a topology share its servers and its failovers.
PREFERRED = ["sentinels", "cluster", "routes", *(topology.name for topology in TOPOLOGIES)]


def thorough(function):
    """Leaves a promise out of the quick cells."""
    function.is_thorough = True
    return function


def quick_cases(cases):
    chosen = {}
    for case in sorted(cases, key=lambda case: PREFERRED.index(case.topology.name)):
        chosen.setdefault(case.function, case.topology)
    return {case for case in cases if case.topology is chosen[case.function] and not hasattr(case.function, "is_thorough")}
