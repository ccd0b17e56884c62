"""An agent that runs the payload of each task of its node as a shell command. Whoever may send plans can run commands here."""

import argparse
import contextlib
import fcntl
import hashlib
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from berth import AWS_ERRORS, STOPS, Pool, key_of, name_of, setting

CAPACITY = {"cpu": 1000, "memory": 1024}
REGISTRATION = {"kind": "registration", "capacity": CAPACITY}
HEARTBEAT_SECONDS = 10
REPORTS_PER_MESSAGE = 100


def kill(process):
    """Ends a task with its children. A real agent would send SIGTERM first, and wait."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def birth_of(pid):
    """When a process has started, or nothing if it has ended. A pid alone names no process, because it is used again."""
    words = ["ps", "-o", "lstart=", "-p", str(pid)]
    return subprocess.run(words, capture_output=True, text=True, env={"PATH": os.defpath, "TZ": "UTC"}).stdout.strip()


def locked_directory(pool, node):
    """The directory in which the agents of this node remember its tasks. Waits until an earlier agent has left."""
    place = f"{os.getuid()} {setting('BERTH_QUEUE_REPORTS')} {pool} {node}"
    directory = Path(tempfile.gettempdir(), f"berth-python-agent-{hashlib.sha256(place.encode()).hexdigest()[:16]}")
    directory.mkdir(mode=0o700, exist_ok=True)
    if directory.lstat().st_uid != os.getuid():
        sys.exit(f"{directory} belongs to another user; set TMPDIR to a directory of your own")
    lock = os.open(directory, os.O_RDONLY)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        # Its last report says `down`, and would overrule an earlier registration of this agent.
        print(f"waiting until the other agent of node {node} has exited", file=sys.stderr)
        fcntl.flock(lock, fcntl.LOCK_EX)
    return directory


class Agent:
    def __init__(self, pool, node):
        self.pool = pool
        self.node = node
        self.version = None
        self.processes = {}
        self.file = locked_directory(pool.name, node) / "tasks.json"
        # A task stays listed until its end is applied, and must not start again meanwhile, also not by the next agent.
        stored = json.loads(self.file.read_text()) if self.file.exists() else []
        self.started = {key_of(entry["task"]): entry for entry in stored}
        self.tasks = [entry["task"] for entry in stored]
        self.ended = set()
        self.unsent = [REGISTRATION]
        self.sent_at = 0
        self.had_node = False
        # This agent cannot learn how the process of an earlier one ends, so it ends it.
        for entry in stored:
            if entry.get("birth") and "end" not in entry and birth_of(entry["pid"]) == entry["birth"]:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(entry["pid"], signal.SIGKILL)

    def remember(self, task, **facts):
        self.started.setdefault(key_of(task), {"task": task}).update(facts)
        draft = self.file.with_suffix(".new")
        draft.write_text(json.dumps(list(self.started.values()), default=str))
        draft.replace(self.file)

    def check_node(self):
        """Ends the agent if its node was removed. Repeats a registration that has had no effect."""
        if self.version or self.pool.has_node(self.node):
            self.had_node = True
        elif self.had_node:
            print(f"node {self.node} was removed from pool {self.pool.name}, so its agent exits", file=sys.stderr)
            sys.exit()
        elif not self.unsent and time.monotonic() - self.sent_at > HEARTBEAT_SECONDS / 2:
            self.unsent.append(REGISTRATION)

    def step(self):
        self.version, self.tasks = self.pool.tasks_of(self.node, self.version, self.tasks)
        listed = {key_of(task) for task in self.tasks}
        # These were read by their keys and have ended: they were orphaned, and others may get their resources.
        for key in self.processes.keys() - listed:
            kill(self.processes.pop(key))
        self.ended &= listed
        born = {(key_of(task), task["createdAt"]) for task in self.tasks}
        self.started = {key: entry for key, entry in self.started.items() if (key, entry["task"]["createdAt"]) in born}
        self.check_node()
        # Stops come first, because a new task may need the port of an old one.
        for task in sorted(self.tasks, key=lambda task: task["desiredState"] not in STOPS):
            if key_of(task) not in self.ended:
                self.follow(task)
        self.send()

    def follow(self, task):
        process = self.processes.get(key_of(task))
        entry = self.started.get(key_of(task), {})
        if "end" in entry:
            self.end(task, *entry["end"])
        elif task["desiredState"] in STOPS:
            self.end(task, "shutdown", "stopped")
        elif process:
            if process.poll() is not None:
                code = process.returncode
                self.end(task, "failed" if code else "complete", f"exit status {code}", {"exitCode": code})
        elif entry or task["state"] != "assigned":
            self.end(task, "failed", "an earlier agent has started it")
        elif task["desiredState"] != "ready":
            self.start(task)

    def start(self, task):
        try:
            self.remember(task)
            process = subprocess.Popen(task["payload"], shell=True, stdin=subprocess.DEVNULL, start_new_session=True)
        except (KeyError, OSError, ValueError) as error:
            self.end(task, "rejected", f"its payload cannot be started: {error}")
        else:
            self.processes[key_of(task)] = process
            self.remember(task, pid=process.pid, birth=birth_of(process.pid))
            self.tell(task, "running", f"pid {process.pid}")

    def end(self, task, state, message, more=None):
        if key_of(task) in self.processes:
            kill(self.processes.pop(key_of(task)))
        self.ended.add(key_of(task))
        self.remember(task, end=[state, message, more])
        self.tell(task, state, message, more)

    def tell(self, task, state, message, more=None):
        print(task["slotKey"], state, message, flush=True)
        self.unsent.append({"kind": "task", **name_of(task), "state": state, "message": message, **(more or {})})

    def send(self):
        while self.unsent or time.monotonic() - self.sent_at > HEARTBEAT_SECONDS:
            self.pool.report(self.node, self.unsent[:REPORTS_PER_MESSAGE])
            del self.unsent[:REPORTS_PER_MESSAGE]
            self.sent_at = time.monotonic()

    def leave(self):
        """Ends all tasks, and takes the node out of service so that workers place them elsewhere."""
        self.unsent.append({"kind": "status", "status": "down"})
        for task in self.tasks:
            if key_of(task) in self.processes:
                self.end(task, "shutdown", "the agent was stopped")
        self.send()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pool")
    parser.add_argument("node")
    args = parser.parse_args()
    agent = Agent(Pool(args.pool), args.node)
    signals = []
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda received, _frame: signals.append(received))
    try:
        while not signals:
            try:
                agent.step()
            except AWS_ERRORS as error:
                print(f"trying again: {error}", file=sys.stderr)
            time.sleep(1)
    finally:
        agent.leave()


if __name__ == "__main__":
    main()
