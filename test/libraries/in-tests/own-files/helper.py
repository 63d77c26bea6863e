"""Runs each line of its input as code, and responds with a line. It keeps a file and a database open."""
import os, sqlite3, sys

if sys.argv[1:] != ['closed']:
    file = open('data/python', 'r+b', buffering=0)
    database = sqlite3.connect('data/python.sqlite', isolation_level=None)
for line in sys.stdin:
    try:
        exec(line)
    except (OSError, sqlite3.Error):
        pass
    print(flush=True)
