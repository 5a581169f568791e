"""Removes from replies what also differs between two plain servers: the time, identifiers, and the order of unordered things."""

import re

from judge.frames import Frame

CLIENT_FIELDS = ("name", "flags", "db", "sub", "psub", "ssub", "user", "redir", "resp", "lib-name", "lib-ver")


def ordered(frame):
    return Frame(frame.kind, tuple(sorted(frame.parts, key=str)))


def canonical(step, frames):
    """The replies to one step, as text."""
    step = step.removeprefix("peer ")
    if step.endswith("UNSUBSCRIBE") and all(len(frame.parts) == 3 for frame in frames):
        names = sorted(frame.parts[1] for frame in frames)
        frames = [Frame(frame.kind, (frame.parts[0], name, frame.parts[2])) for frame, name in zip(frames, names, strict=True)]
    return " ".join(canonical_frame(step, frame) for frame in frames) or "nothing"


def canonical_frame(step, frame):
    name = step.split()[0]
    if frame.kind in ("", "-", "+", "_") or frame.value == "-1":
        return str(frame)
    if name in ("KEYS", "SMEMBERS", "SUNION") and frame.parts:
        return str(ordered(frame))
    if name == "SCAN" and len(frame.parts) == 2:
        return str(Frame(frame.kind, (frame.parts[0], ordered(frame.parts[1]))))
    if name in ("TIME", "WAIT") or step == "CLIENT ID":
        return re.sub(r"\d+", "N", str(frame))
    if name == "RANDOMKEY":
        return f"{frame.kind}key"
    if name == "HELLO":
        return re.sub(r"\$id :\d+", "$id :N", str(frame))
    if step == "CLIENT INFO":
        return frame.kind + " ".join(field for field in str(frame).split() if field.partition("=")[0] in CLIENT_FIELDS)
    return str(frame)
