"""Waiting for a step of a check that is a program of its own. The promises use `wait_until`."""

import socket
from collections.abc import Callable
from typing import Any

from processes import HOST, eventually


def waiter(usual_seconds: float, ignoring: tuple[type[Exception], ...] = ()) -> Callable[..., Any]:
    """Returns `wait(what, condition, seconds)`, which returns the condition's first true value. The errors in `ignoring` mean "not yet"."""

    def wait(what: str, condition: Callable[[], Any], seconds: float = usual_seconds) -> Any:
        errors: list[Exception] = []

        def attempt() -> Any:
            try:
                return condition()
            except ignoring as error:
                errors[:] = [error]
                return None

        if value := eventually(attempt, seconds, pause_max=0.1):
            return value
        raise AssertionError(f"waited {seconds:.0f} s in vain for {what}") from (errors[0] if errors else None)

    return wait


# A server that has just started refuses, or leaves fields out of its replies.
wait = waiter(40, (OSError, TypeError, ValueError, KeyError, AttributeError))


def wait_for(port: int, folder: object = None) -> None:
    """Waits until something listens at `port`. The `folder` has the logs that tell why nothing does."""

    def listens() -> bool:
        socket.create_connection((HOST, port), 1).close()
        return True

    wait(f"a listener at port {port}" + (f"; see {folder}" if folder else ""), listens)
