"""Runs each line of its input as code, and responds with a line. Its file and its database are open all the time."""
import os, sqlite3, sys

file = open('data/python', 'r+b', buffering=0)
database = sqlite3.connect('data/python.sqlite', isolation_level=None)
for line in sys.stdin:
    try:
        exec(line)
    except (OSError, sqlite3.Error):
        pass
    print(flush=True)
