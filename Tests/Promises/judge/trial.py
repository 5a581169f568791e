"""Finds the differences that the list does not allow, and shortens their sequences."""

import re

from processes import PATIENCE

from judge.comparison import first_difference

# In seconds. It serves only to shorten a sequence that has failed.
SHORT_WAIT = 0.25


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

    def run(self, sequence, patience):
        return first_difference(self.court, sequence, self.is_pipelined, patience, self.is_passed_over)

    def judge(self, sequence):
        """After a difference, the two connections are in different states. So the rest is judged in a run without that step."""
        while difference := self.run(sequence, PATIENCE):
            if not self.allowance(difference) and kind_of(difference) not in self.findings:
                self.report(sequence, difference)
            if difference.index >= len(sequence):
                return
            sequence = without(sequence, difference.index)

    def report(self, sequence, first):
        """A difference counts even if it never comes again: that is what a race looks like."""
        sequence, difference = self.shorten(sequence, first)
        self.findings[kind_of(first)] = f"{difference}\n    Sequence:   {'; '.join(sequence)}"

    def shorten(self, sequence, difference):
        for index in reversed(range(len(sequence))):
            shorter = without(sequence, index)
            found = self.run(shorter, SHORT_WAIT)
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
