"""Calls a URL steadily, with a new look-up each time, and prints a line for each answer. It never tries again."""
import itertools
import sys
import time
from urllib.request import urlopen

for count in itertools.count():
    try:
        with urlopen(sys.argv[1], b"" if count % 10 == 0 else None, 30) as answer:
            print(answer.status, answer.read().decode(), flush=True)
    except Exception as error:
        print("failed:", error, flush=True)
    time.sleep(0.25)
