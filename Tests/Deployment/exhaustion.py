"""A client that meets full memory and full volumes, for pods.py and test_kubernetes.py."""
import os, subprocess, time


def write_until_memory_is_full(client):
    """Returns how many values of 1 MB were taken before the first was refused."""
    for written in range(1000):
        reply = client.command('SET', 'large%d' % written, 'x' * 1000000)
        if reply != 'OK':
            break
    assert 'OOM' in str(reply), reply
    return written


def check_large_values(client, written):
    there = sum(client.command('EXISTS', 'large%d' % number) for number in range(written))
    assert there == written, '%d of %d values are left' % (there, written)


def write_while_volumes_are_full(client, volumes):
    """Fills the volumes for a while. Returns what happened."""
    last, refused, longest, end = {}, 0, 0.0, time.monotonic() + 60
    for place in volumes:
        subprocess.run(['dd', 'if=/dev/zero', 'of=' + place + '/ballast', 'bs=1M'], stderr=subprocess.DEVNULL)
    number = 0
    while time.monotonic() < end:
        if volumes and time.monotonic() > end - 35:
            while volumes:
                os.remove(volumes.pop() + '/ballast')
        number, began = number + 1, time.monotonic()
        reply = client.command('SET', 'key%d' % (number % 20), '%d:' % number + 'x' * 100000)
        longest = max(longest, time.monotonic() - began)
        if reply == 'OK':
            last[number % 20] = number
        else:
            assert 'MISCONF' in str(reply), reply
            refused += 1
            time.sleep(0.05)
    assert refused, 'nobody was refused although the volumes were full'
    assert reply == 'OK', 'writes are still refused although there is room: %s' % reply
    wrong = [key for key, number in last.items() if client.command('GET', 'key%d' % key).split(':')[0] != str(number)]
    assert not wrong, 'not what was acknowledged last: %s' % wrong
    return ('full volumes: %d written, %d refused with MISCONF, none forgotten, longest wait %.1f s' % (number - refused, refused, longest))
