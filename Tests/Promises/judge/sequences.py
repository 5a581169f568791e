"""Generates sequences of steps.

A step is a command in the syntax of a shell. A second connection sends those that begin with "peer". In keys and channels, "h:" stands for the
prefix of the home shard and "o:" for that of another one.
"""

import random

import servers


def steps(text):
    return [step.strip() for line in text.splitlines() for step in line.split(";") if step.strip()]


DATA = steps("""
    SET h:a 1; SET h:b text; GET h:a; GET h:b; INCR h:a; INCR h:b; DEL h:a; SET h:a 2 EX 1000; PERSIST h:a; TYPE h:list; get h:a
    RPUSH h:list x y; LPOP h:list; LRANGE h:list 0 -1; HSET h:hash f v; HGETALL h:hash; SADD h:set 1 2; SMEMBERS h:set
    ZADD h:rank 1.5 m; ZRANGE h:rank 0 -1 WITHSCORES; XADD h:log 1-1 f v; XREAD STREAMS h:log 0
    MSET h:a 3 h:b 4; MGET h:a h:b; RENAME h:a h:b; COPY h:a h:c; SUNIONSTORE h:union h:set h:none; SORT h:set STORE h:list
""")
SPREAD = steps("""
    SET o:a 5; GET o:a; SADD o:set 2 3; MSET h:a 6 o:a 7; MGET o:a h:a o:none; DEL h:a o:a; EXISTS h:a o:a h:a; UNLINK o:a h:b; TOUCH h:a o:a
    SUNION h:set o:set; RENAME h:a o:a; MSETNX h:c 1 o:c 2
""")
KEYSPACE = steps("""
    KEYS *; KEYS h:*; KEYS o:?; KEYS *a; KEYS h:[ab]; KEYS ?*:a; KEYS h:a; KEYS none*; DBSIZE; RANDOMKEY; FLUSHDB; FLUSHALL
    SCAN 0 COUNT 1000; SCAN 0 MATCH h:* COUNT 1000; SCAN 0 MATCH *a COUNT 1000; SCAN 0 COUNT 1000 TYPE list; SSCAN h:set 0
""")
KEYLESS = steps("PING; PING text; ECHO text; TIME; WAIT 0 1; CONFIG GET maxmemory; COMMAND GETKEYS GET h:a; ACL WHOAMI")
SCRIPTS = steps("""
    SCRIPT LOAD 'return 1'; EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 h:a; EVAL 'return 2' 0; EVAL 'return (' 0
    EVALSHA 0000000000000000000000000000000000000000 0; SCRIPT EXISTS 0000000000000000000000000000000000000000
    EVAL 'return redis.call("APPEND", KEYS[1], 1)' 1 h:c; EVAL 'return redis.error_reply("OWN error")' 1 h:a
""")
BLOCKING = steps("""
    BLPOP h:list 0.002; BRPOP h:none h:list 0.002; BLMOVE h:list h:done LEFT RIGHT 0.002; BZPOPMIN h:rank 0.002
    XREAD BLOCK 2 STREAMS h:log $; XREAD BLOCK 2 STREAMS h:log 0; BLPOP h:list -1
""")
MISTAKES = steps("NOSUCH; NOSUCH h:a; GET; GET h:a more; SET h:a; MSET h:a 1 h:b; PING a b; KEYS; DBSIZE x; SCAN x; EVAL 'return 2' 3 h:a")
TRANSACTIONS = steps("MULTI; EXEC; DISCARD; WATCH h:a; WATCH h:a h:b; WATCH o:a; UNWATCH; WATCH; EXEC x; MULTI x; DISCARD x")
# From Valkey 9.2 on, EXEC takes conditions. Where Mastergate queues a transaction itself, it refuses them in the words of older servers.
if servers.banner().startswith("Valkey") and servers.version() >= (9, 2):
    TRANSACTIONS.remove("EXEC x")
SUBSCRIBING = steps("SUBSCRIBE h:news; SUBSCRIBE h:news o:news h:news; PSUBSCRIBE h:n*; PSUBSCRIBE *news o:*; SSUBSCRIBE h:part; SSUBSCRIBE o:part")
UNSUBSCRIBING = steps("UNSUBSCRIBE; UNSUBSCRIBE h:news none; PUNSUBSCRIBE; PUNSUBSCRIBE h:n*; SUNSUBSCRIBE; SUNSUBSCRIBE h:part; SUBSCRIBE")
PUBLISHING = steps("PUBLISH h:news text; PUBLISH o:news text; SPUBLISH h:part text; PUBSUB NUMSUB h:news")
CLIENT = steps("""
    CLIENT SETNAME shop; CLIENT SETNAME 'bad name'; CLIENT SETNAME ''; CLIENT GETNAME; CLIENT ID; CLIENT INFO; CLIENT NOSUCH; CLIENT
    CLIENT SETINFO LIB-NAME library; CLIENT SETINFO LIB-VER 1.2; CLIENT SETINFO colour red
    CLIENT NO-EVICT ON; CLIENT NO-EVICT OFF; CLIENT NO-EVICT maybe; CLIENT NO-TOUCH ON; CLIENT NO-TOUCH OFF; CLIENT REPLY maybe
""")
TRACKING_ON = [f"CLIENT TRACKING ON {mode}".strip() for mode in ("", "OPTIN", "OPTOUT", "NOLOOP", "BCAST", "BCAST PREFIX h:")]
TRACKING = steps("CLIENT TRACKING OFF; CLIENT TRACKING ON PREFIX h:; CLIENT CACHING YES; CLIENT CACHING NO; CLIENT GETREDIR; CLIENT TRACKINGINFO")
REPLYING = steps("CLIENT REPLY OFF; CLIENT REPLY SKIP; CLIENT REPLY ON")
LOGINS = steps("AUTH writer writer-secret; AUTH reader reader-secret; AUTH limited secret; AUTH listener listener-secret")
SESSION = steps("""
    AUTH writer wrong; AUTH wrong; AUTH; HELLO; HELLO 2; HELLO 3; HELLO 4; HELLO 3 AUTH writer wrong
    HELLO 3 AUTH writer writer-secret SETNAME shop; RESET; RESET x; SELECT 0; SELECT 1; SELECT 99; SELECT x
""")
PEER_WRITES = steps("peer SET h:a 8; peer SET o:a 9; peer DEL h:b; peer RPUSH h:list z")
PEER_PUBLISHES = [f"peer {step}" for step in PUBLISHING]

STATELESS = DATA + SPREAD + KEYSPACE + KEYLESS + SCRIPTS + BLOCKING + MISTAKES + PUBLISHING
EVERYTHING = STATELESS + TRANSACTIONS + SUBSCRIBING + UNSUBSCRIBING + CLIENT + TRACKING_ON + TRACKING + LOGINS + SESSION
FILL = "peer MSET h:a 1 h:b 2 o:a 3"
# The user "limited" has these rights.
LIMITS = ["~*a", "&*", "+@all", "-client", "-select", "-keys", "-incr", "-flushdb", "-psubscribe", "-watch"]

# Too rare to be left to chance.
CHOSEN = [
    steps(line)
    for line in f"""
        {FILL}; MULTI; KEYS *; EXEC
        WATCH h:a; MULTI; GET h:a more; EXEC
        WATCH h:a; MULTI; SET h:a; EXEC
        WATCH h:a; peer SET h:a 8; MULTI; INCR h:a; EXEC
        AUTH limited secret; CLIENT NO-EVICT ON; CLIENT NO-TOUCH ON; GET h:a
        CLIENT SETINFO LIB-NAME library; CLIENT SETINFO LIB-VER 1.2; CLIENT INFO
        CLIENT TRACKING ON OPTIN; GET h:b; CLIENT CACHING YES; GET h:a; {FILL}
        SELECT 1; CLIENT SETNAME shop; SUBSCRIBE h:news; RESET; CLIENT INFO; SET h:a 1
        CLIENT TRACKING ON OPTIN; CLIENT CACHING YES; CLIENT TRACKINGINFO; CLIENT GETREDIR; MGET h:b o:a; GET h:a; {FILL}
        CLIENT TRACKING ON OPTIN; CLIENT CACHING YES; SELECT 0; GET h:a; {FILL}
        CLIENT TRACKING ON BCAST PREFIX h:; CLIENT TRACKINGINFO; CLIENT INFO
        AUTH limited secret; SELECT 0; SELECT 1; CLIENT SETNAME shop; CLIENT GETNAME; CLIENT ID; CLIENT SETINFO LIB-VER 1.2; SET h:a 1
        AUTH limited secret; CLIENT REPLY SKIP; GET h:a; GET o:a
        AUTH reader reader-secret; UNSUBSCRIBE; MSET h:a 1 h:b
        SUBSCRIBE h:news; EXEC; CLIENT NOSUCH
        WATCH h:a; MULTI; MULTI; SET h:a 1; EXEC
        MULTI; SET h:a 1; QUIT
        SUBSCRIBE h:news; QUIT
        HELLO 3; CLIENT TRACKING ON; GET h:a; INCR h:a; RESET; PING
        HELLO 3; CLIENT TRACKING ON; GET h:a; INCR h:a; QUIT
        HELLO 3; SUBSCRIBE h:news; PUBLISH h:news text; UNSUBSCRIBE; PING
        HELLO 3; CLIENT TRACKING ON; GET h:a; INCR h:a; CLIENT TRACKING OFF; PING
    """.strip().splitlines()
]


def draw(chance, most, *groups):
    """Each group is as likely as any other, whatever its size."""
    return [chance.choice(chance.choice(groups)) for _ in range(chance.randint((most + 1) // 2, most))]


def transaction(chance):
    before = draw(chance, 2, ["WATCH h:a"], PEER_WRITES, DATA)
    inside = draw(chance, 4, DATA, DATA, STATELESS, EVERYTHING, PEER_WRITES)
    return [*before, "MULTI", *inside, chance.choice(["EXEC"] * 6 + ["DISCARD", "RESET"])]


def subscription(chance):
    return [chance.choice(SUBSCRIBING), *draw(chance, 8, SUBSCRIBING, UNSUBSCRIBING, PEER_PUBLISHES, EVERYTHING)]


def tracking(chance):
    return [chance.choice(TRACKING_ON), *draw(chance, 8, TRACKING, DATA, ["GET h:a", "MGET h:b o:a"], PEER_WRITES), FILL]


def muted(chance):
    """Only commands that work everywhere, since a refusal would go unseen."""
    return [*draw(chance, 8, REPLYING, DATA, KEYLESS + BLOCKING), "CLIENT REPLY ON"]


def login(chance):
    return [chance.choice(LOGINS), *draw(chance, 6, EVERYTHING)]


def settings(chance):
    return [*draw(chance, 6, CLIENT, SESSION, DATA), "CLIENT INFO"]


def keys(chance):
    return draw(chance, 8, DATA, SPREAD, KEYSPACE, SCRIPTS + BLOCKING)


def anything(chance):
    return draw(chance, 8, EVERYTHING, EVERYTHING, TRANSACTIONS)


def generate(seed):
    chance = random.Random(seed)
    first, second = chance.choices([transaction, transaction, subscription, tracking, muted, login, settings, keys, anything], k=2)
    return [FILL, *first(chance), *second(chance)]


def each_command_in_a_transaction():
    return [[FILL, "MULTI", step, "INCR h:b", "EXEC"] for step in EVERYTHING if step not in DATA]
