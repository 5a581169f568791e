"""What the pods of a test cluster say, also those that are gone."""
import glob, os, re, threading


class PodLogs(threading.Thread):
    """Keeps the log of every container on all nodes, for as long as the program runs."""

    def __init__(self, nodes, folder):
        super().__init__(daemon=True)
        self.nodes, self.folder, self.isOver = nodes, folder, threading.Event()
        os.makedirs(folder)

    def run(self):
        while not self.isOver.wait(0.1):
            for node in self.nodes:
                for path in glob.glob(node.folder + '/logs/*/*/*.log'):
                    place = os.path.join(self.folder, '_'.join(path.split('/')[-3:]))
                    if not os.path.exists(place):
                        try:
                            os.link(path, place)
                        except FileNotFoundError:
                            pass

    def last(self, namespace, count, pattern=''):
        """The last lines of all pods of a namespace, in the order in which they were written."""
        lines = []
        for path in glob.glob(os.path.join(self.folder, namespace + '_*')):
            pod = os.path.basename(path).split('_')[1]
            with open(path, errors='replace') as file:
                for line in file:
                    # The time, the stream and whether the line is whole come before the text.
                    at, _, _, text = (line.rstrip('\n') + '   ').split(' ', 3)
                    if re.search(pattern, pod + ' ' + text):
                        lines.append('%s %-26s %s' % (at[11:23], pod, text.rstrip()))
        return '\n'.join(sorted(lines)[-count:])
