#!/usr/bin/env python3
"""Fuzzes the parsers, and checks more than that nothing crashes.

However the bytes are split, the same frames must be found in them; no frame may extend beyond its bytes; arguments that
are encoded again must give the same bytes. Each target has a file next to this one. The modules are compiled from Sources,
with libFuzzer and the address sanitizer. Findings are printed, and kept in .build/fuzz.

    python3 Tests/Fuzz/fuzz.py                       # a minute for each target
    python3 Tests/Fuzz/fuzz.py --seconds 600 http    # one of them
"""
import argparse, glob, os, re, subprocess, sys
import seeds

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
BUILD = os.path.join(ROOT, '.build', 'fuzz')
# In the order of their dependencies.
MODULES = ['Bytes', 'RESP', 'HTTP1', 'HTTP2', 'WebSocket', 'Rendering', 'Access', 'Forwarding', 'Gateway']
TARGETS = {'requests': ['RequestFuzz.swift'], 'replies': ['ReplyFuzz.swift', 'JSONText.swift'], 'http': ['HTTPFuzz.swift'],
           'http2': ['HTTP2Fuzz.swift'], 'json': ['JSONFuzz.swift'], 'websocket': ['WebSocketFuzz.swift'],
           # The state that clients leave on links, checked against a model of Redis.
           'sessions': ['SessionFuzz.swift', '../ForwardingTests/LinkWorld.swift', '../ForwardingTests/ModelLink.swift']}
# lld, because the default linker prints a hundred warnings about the sanitizer's own symbols.
SWIFT = ['swiftc', '-swift-version', '6', '-enable-upcoming-feature', 'ExistentialAny', '-package-name', 'mastergate',
         '-parse-as-library', '-sanitize=fuzzer,address', '-use-ld=lld', '-I', os.path.join(ROOT, 'Sources', 'CNghttp2')]
INPUT_BYTES_MAX = 2048


def is_newer(path, sources):
    return os.path.exists(path) and all(os.path.getmtime(path) >= os.path.getmtime(source) for source in sources)


def build(folder=BUILD, options=('-O', '-g')):
    """Builds what has changed, and returns the program of each target."""
    os.makedirs(folder, exist_ok=True)
    swift = SWIFT + [*options, '-I', folder]
    objects, sources = [], [os.path.abspath(__file__)]
    for module in MODULES:
        own = sorted(glob.glob(os.path.join(ROOT, 'Sources', module, '**', '*.swift'), recursive=True))
        sources += own
        objects.append(os.path.join(folder, module + '.o'))
        if not is_newer(objects[-1], sources):
            subprocess.run(swift + ['-wmo', '-enable-testing', '-module-name', module, '-emit-module', '-emit-module-path',
                                    os.path.join(folder, module + '.swiftmodule'), '-c', '-o', objects[-1]] + own, check=True)
    programs = {}
    for target, names in TARGETS.items():
        own = [os.path.join(HERE, name) for name in ['FuzzInput.swift'] + names]
        programs[target] = os.path.join(folder, target)
        if not is_newer(programs[target], sources + own):
            # With -g, the compiler leaves files for the debugger in the working directory.
            subprocess.run(swift + ['-wmo', '-module-name', 'Fuzz', '-o', programs[target]] + own + objects + ['-lnghttp2'], check=True, cwd=folder)
    return programs


def run(target, program, seconds):
    """Fuzzes one target, and returns whether anything was found."""
    corpus = os.path.join(BUILD, target + '-corpus')
    findings = os.path.join(BUILD, target + '-findings', '')
    os.makedirs(corpus, exist_ok=True)
    os.makedirs(findings, exist_ok=True)
    for number, seed in enumerate(seeds.corpus(target)):
        with open(os.path.join(corpus, 'seed-%d' % number), 'wb') as file:
            file.write(seed)
    with open(os.path.join(BUILD, target + '.words'), 'w') as file:
        file.write(seeds.dictionary(target))
    known = set(os.listdir(findings))
    # Leak detection is off: Swift stores some addresses with an offset, which the leak sanitizer does not recognize. Swift's
    # backtraces are off, because they can hang in a program that the fuzzer watches.
    environment = dict(os.environ, SWIFT_BACKTRACE='enable=no', ASAN_OPTIONS='detect_leaks=0')
    log = os.path.join(BUILD, target + '.log')
    with open(log, 'wb') as output:
        status = subprocess.run(
            [program, corpus, '-max_total_time=%d' % seconds, '-max_len=%d' % INPUT_BYTES_MAX, '-timeout=10', '-rss_limit_mb=2048',
             '-dict=' + output.name.replace('.log', '.words'), '-artifact_prefix=' + findings, '-print_final_stats=1', '-detect_leaks=0'],
            stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=environment, timeout=seconds + 120).returncode
    with open(log, errors='replace') as output:
        text = output.read()
    executions = re.search(r'stat::number_of_executed_units:\s*(\d+)', text)
    print('%s: %s executions in %d s, %d inputs kept' % (target, executions.group(1) if executions else '?', seconds, len(os.listdir(corpus))), flush=True)
    if status == 0:
        return False
    for line in re.findall(r'.*(?:broken: |ERROR: |Fatal error: ).*', text)[:5]:
        print('  ' + line[:1000])
    for name in sorted(set(os.listdir(findings)) - known):
        with open(os.path.join(findings, name), 'rb') as file:
            print('  %s%s holds %r' % (os.path.relpath(findings, ROOT), '/' + name, file.read()))
    print('  ended with %d; log: %s' % (status, os.path.relpath(log, ROOT)))
    return True


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--seconds', type=int, default=60, help='for each target')
    parser.add_argument('--compile-only', action='store_true', help='only compile the targets, quickly and without optimising')
    parser.add_argument('targets', nargs='*', metavar='TARGET', help=', '.join(TARGETS))
    options = parser.parse_args()
    unknown = set(options.targets) - set(TARGETS)
    if unknown:
        parser.error('there is no target %s' % ', '.join(unknown))
    try:
        if options.compile_only:
            build(BUILD + '-unoptimised', ['-Onone'])
            return 0
        programs = build()
        found = [run(target, programs[target], options.seconds) for target in options.targets or TARGETS]
    except (OSError, subprocess.SubprocessError) as error:
        print('fuzz: %s' % error, file=sys.stderr)
        return 2
    return 1 if any(found) else 0


if __name__ == '__main__':
    sys.exit(main())
