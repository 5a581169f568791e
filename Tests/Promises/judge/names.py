"""Turns a step into the words of its request.

"h:" and "o:" begin keys and channels. <70000> is a value of that length. <script> is a script that only this sequence has, and <sha> its digest.
"""

import functools
import hashlib
import random
import shlex

split = functools.cache(shlex.split)


@functools.cache
def large_value(length):
    """No part is like another, so that pieces in the wrong order show."""
    return random.Random(length).randbytes(length // 2).hex()


class Names:
    def __init__(self, prefixes):
        self.prefixes = prefixes
        script = f'return redis.call("INCR", KEYS[1]) -- {prefixes["h:"]}'
        self.placeholders = {"<script>": script, "<sha>": hashlib.sha1(script.encode()).hexdigest()}

    def words(self, step):
        return [self.expand(word) for word in split(step.removeprefix("peer "))]

    def expand(self, word):
        if word.startswith("<"):
            return self.placeholders.get(word) or large_value(int(word.strip("<>")))
        return self.prefixes.get(word[:2], word[:2]) + word[2:]

    def abbreviate(self, text):
        for short, prefix in self.prefixes.items():
            text = text.replace(prefix, short)
        return text
