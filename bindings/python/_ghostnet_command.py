"""The `ghostnet` command of a platform wheel. This module is outside the package, whose import would delay each command."""
import os
import signal
import sys


def main() -> None:
    program = os.path.join(os.path.dirname(__file__), "ghostnet", "bin", "ghostnet")
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores these signals, and the program would inherit that.
        signal.signal(number, signal.SIG_DFL)
    # `ghostnet autostart` stores the first argument. Unlike the program's path, the launcher's path has no version of Python.
    os.execv(program, [os.path.abspath(sys.argv[0]) if os.access(sys.argv[0], os.X_OK) else program, *sys.argv[1:]])
