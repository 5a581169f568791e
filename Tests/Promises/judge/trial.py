"""Finds the differences that the list does not allow, and shortens their sequences."""

import re
import warnings

from judge.comparison import first_difference

# In seconds. Silence counts only after the long wait.
SHORT_WAIT = 0.25
LONG_WAIT = 3
REPEATS = 3


class Trial:
    def __init__(self, court, is_pipelined, allowances):
        self.court = court
        self.is_pipelined = is_pipelined
        self.allowances = allowances
        # One report for each kind of difference.
        self.findings = {}

    def allowance(self, difference):
        return next((allowance for allowance in self.allowances if allowance.covers(difference)), None)

    def is_passed_over(self, difference):
        allowance = self.allowance(difference)
        return allowance is not None and allowance.same_state

    def run(self, sequence, patience=SHORT_WAIT):
        return first_difference(self.court, sequence, self.is_pipelined, patience, self.is_passed_over)

    def judge(self, sequence):
        """After a difference, the two connections are in different states. So the sequence runs again without that step."""
        while difference := self.run(sequence):
            if not self.allowance(difference) and kind_of(difference) not in self.findings:
                self.confirm(sequence, difference)
            if difference.index >= len(sequence):
                return
            sequence = without(sequence, difference.index)

    def confirm(self, sequence, first):
        for _ in range(REPEATS):
            difference = self.run(sequence, LONG_WAIT)
            if difference and not self.allowance(difference):
                sequence, difference = self.shorten(sequence, difference)
                self.findings[kind_of(difference)] = f"{difference}\n    Sequence:   {'; '.join(sequence)}"
                return
        if "silence" not in first.actual:
            warnings.warn(f"a difference has not come again: {first}\n    Sequence:   {first.history}", stacklevel=1)

    def shorten(self, sequence, difference):
        for index in reversed(range(len(sequence))):
            shorter = without(sequence, index)
            found = self.run(shorter)
            if found and kind_of(found) == kind_of(difference) and not self.allowance(found):
                sequence = shorter
                difference = found
        return sequence, difference


def without(sequence, index):
    return sequence[:index] + sequence[index + 1 :]


def kind_of(difference):
    """The command without its arguments, and how both replies begin."""
    command = re.match(r"(in \w+: |peer )?(CLIENT )?\S+", difference.subject)[0]
    return command, *(re.match(r".?[A-Za-z -]{0,30}", reply)[0] for reply in (difference.expected, difference.actual))
