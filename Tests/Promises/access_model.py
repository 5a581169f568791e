"""Drawn settings for HTTP clients, and what each layer of them allows. The model shares no code with the product."""

import base64
import ipaddress
import re
from dataclasses import dataclass

PROXY, NEIGHBOUR = "127.0.0.1", "127.0.0.2"
RANGES = ["10.0.0.0/8", "10.1.0.0/16", "203.0.113.0/24", "2001:db8::/32", NEIGHBOUR, "127.0.0.0/8"]
CLIENTS = ["10.1.0.5", "10.9.0.5", "203.0.113.9", "198.51.100.7", "2001:db8::9", "2001:dead::1", NEIGHBOUR]
# The words of each command, and its column in the table.
COMMANDS = {
    "get": (["GET", "app:k"], "READ"),
    "strlen": (["STRLEN", "other"], "READ"),
    "set": (["SET", "app:k", "v"], "WRITE"),
    "del": (["DEL", "other"], "WRITE"),
    "config|get": (["CONFIG", "GET", "port"], "ADMINISTER"),
}


def within(address, ranges):
    return any(ipaddress.ip_address(address) in ipaddress.ip_network(each) for each in ranges)


@dataclass(frozen=True)
class Origin:
    address: str
    is_forwarded: bool


@dataclass
class Rule:
    allowed: list
    denied: list
    range: str | None = None
    is_direct: bool = False
    has_prefix: bool = False
    login: str | None = None

    @classmethod
    def drawn(cls, dice, login=None):
        names = [*COMMANDS, "*", "*"]
        allowed, denied = dice.sample(names, dice.randint(0, 2)), dice.sample(names[:-1], dice.randint(0, 1))
        place = dice.choice([None, *RANGES[: dice.randint(0, len(RANGES))]])
        return cls(allowed or ([] if denied else ["*"]), denied, place, dice.random() < 0.3, dice.random() < 0.15, login)

    def text(self):
        words = [f"+{name}" for name in self.allowed] + [f"-{name}" for name in self.denied] + ["~app:*"] * self.has_prefix
        place = [f"{'direct' if self.is_direct else 'ip'}={self.range}"] if self.range else []
        return " ".join(place + ([f"auth={self.login}"] if self.login else []) + words)

    def holds(self, origin, secret):
        is_there = not self.range or (within(origin.address, [self.range]) and not (self.is_direct and origin.is_forwarded))
        return is_there and self.login in (None, secret)


def rules_allow(rules, default, command, origin, secret):
    is_allowed, has_prefix = default, False
    for rule in (rule for rule in rules if rule.holds(origin, secret)):
        is_allowed = (is_allowed or bool({command, "*"} & {*rule.allowed})) and not {command, "*"} & {*rule.denied}
        has_prefix |= rule.has_prefix
    return is_allowed and (not has_prefix or COMMANDS[command][0][1].startswith("app:"))


@dataclass
class Login:
    name: str
    secret: str
    is_read_only: bool = False
    rights: Rule | None = None

    def authorization(self):
        return "Basic " + base64.b64encode(self.secret.encode()).decode() if ":" in self.secret else "Bearer " + self.secret


class Policy:
    def __init__(self, dice):
        self.forwarded = dice.sample(RANGES, dice.randint(1, 3))
        self.rules = [Rule.drawn(dice, dice.choice([None, None, None, "app:app-secret"])) for _ in range(dice.randint(0, 4))]
        self.default = dice.random() < 0.6
        self.logins = [
            Login("password", "default:gate-secret"),
            Login("http.token", "full-secret"),
            Login("http.read_only_token", "reader-secret", is_read_only=True),
        ]
        self.logins += [Login(f"token {n} of http.tokens", f"file-secret-{n}", dice.random() < 0.3, Rule.drawn(dice)) for n in (1, 2)]
        named = [number for number, rule in enumerate(self.rules, 1) if rule.login]
        self.logins += [Login(f"auth= of rule {number}", "app:app-secret") for number in named[:1]]

    def settings(self):
        return {
            "http.trusted_proxies": [PROXY],
            "http.forwarded_allow": self.forwarded,
            "http.password": "gate-secret",
            "http.token": "full-secret",
            "http.read_only_token": "reader-secret",
            "http.acl": [rule.text() for rule in self.rules] or None,
            "http.acl_default": "allow" if self.default else "deny",
        }

    def tokens(self):
        return {login.secret: "readonly " * login.is_read_only + login.rights.text() for login in self.logins if login.rights}

    def allows(self, login, origin, command):
        own = login.rights
        return (
            ((not origin.is_forwarded and origin.address != PROXY) or within(origin.address, self.forwarded))
            and rules_allow(self.rules, self.default, command, origin, login.secret)
            and (not login.is_read_only or COMMANDS[command][1] == "READ")
            and (not own or (own.holds(origin, None) and rules_allow([own], not own.allowed, command, origin, None)))
        )


class Table:
    """The rows of `check-config --access`."""

    def __init__(self, text):
        heading, *rows = (re.split(r"  +", line) for line in text.split("\n\n")[0].splitlines())
        self.rows = [dict(zip(heading, row, strict=True)) for row in rows]

    def extent(self, login, origin, command):
        rows = [row for row in self.rows if row["PORT"].startswith("http") and row["LOGIN"] == login.name and covers(row["ADDRESSES"], origin)]
        assert len(rows) <= 1, f"{origin} is in several rows: {rows}"
        return rows[0][COMMANDS[command][1]] if rows else "no"


def covers(text, origin):
    if text.startswith("proxied: ") != origin.is_forwarded:
        return False
    parts = (part.partition(" except ") for part in text.removeprefix("proxied: ").split("; "))
    address = origin.address
    return any((whole == "any" or within(address, [whole])) and not (holes and within(address, holes.split(", "))) for whole, _, holes in parts)
