"""A job queue to copy, with the recipe and the directory of job-queue.mjs. Any number of copies can share the directory.

A job is a file waiting/NUMBER with a shell command. It moves to done/ or failed/, and results/ gets a file for each attempt.
Copy berth.py and worker.py along with this file.
"""

import argparse
import contextlib
import functools
import json
import os
import re
import sys
import tempfile
import time
import uuid
from datetime import datetime, timedelta, timezone
from pathlib import Path

from berth import AWS_ERRORS, ENDS, Pool, name_of
from worker import NEEDS, accepts

ATTEMPTS = 3
PER_PLAN = 50
PAYLOAD_LENGTH = 2048


@functools.lru_cache(maxsize=1000)
def tell_once(problem):
    print(problem, file=sys.stderr, flush=True)


def result_of(store, task_id):
    path = store / "results" / task_id
    return {**json.loads(path.read_text()), "recordedAt": path.stat().st_ctime} if path.exists() else None


def record(store, task_id, result):
    """The link makes the file appear whole, and the first copy to record a result wins."""
    with tempfile.NamedTemporaryFile("w", dir=store, prefix="draft-") as draft, contextlib.suppress(FileExistsError):
        print(json.dumps(result), file=draft, flush=True)
        os.fchmod(draft.fileno(), 0o644)
        os.fsync(draft.fileno())
        os.link(draft.name, store / "results" / task_id)


def attempts_of(job):
    return [f"job-{job.name}-try-{attempt + 1}" for attempt in range(ATTEMPTS)]


def next_attempt(store, job):
    """The id and the command of the job's first attempt without a result. A finished job is moved, and has none."""
    with contextlib.suppress(FileNotFoundError):
        for task_id in attempts_of(job):
            result = result_of(store, task_id)
            if not result:
                return task_id, job.read_text(errors="replace")
            if result["state"] == "complete":
                break
        if job.stat().st_ctime > result["recordedAt"]:
            tell_once(f"job {job.name} has run before, so give it a new number")
        elif result["state"] == "complete":
            job.rename(store / "done" / job.name)
        else:
            job.rename(store / "failed" / job.name)
            cause = result.get("message") or result["state"]
            tell_once(f"job {job.name} has failed {ATTEMPTS} times; the last attempt: {cause}")
    return None, None


def service_of(store):
    """Each store has a service of its own, so that it never takes the tasks of another one for its jobs."""
    if not result_of(store, "queue"):
        record(store, "queue", {"serviceId": f"jobs-{uuid.uuid4().hex[:8]}"})
    return result_of(store, "queue")["serviceId"]


def record_results(store, tasks, nodes):
    """Records the result of each task that has ended, or whose node is down."""
    for task in tasks:
        if result_of(store, task["taskId"]):
            continue
        if task["state"] in ENDS:
            result = {key: task[key] for key in ("state", "exitCode", "message", "nodeId") if key in task}
            record(store, task["taskId"], result)
        elif nodes.get(task["nodeId"], {}).get("status") == "down":
            record(store, task["taskId"], {"state": "lost", "nodeId": task["nodeId"]})


def waiting_jobs(store):
    """The waiting jobs, the lowest number first."""
    files = {job for job in (store / "waiting").iterdir() if job.is_file() and not job.name.startswith(".")}
    jobs = {job for job in files if re.fullmatch("0|[1-9][0-9]{0,14}", job.name)}
    for job in files - jobs:
        tell_once(f"job {job.name} is ignored, so rename it to a number")
    return sorted(jobs, key=lambda job: int(job.name))


def choose_node(store, job, fitting, busy):
    """A retry waits for a busy node that has not failed the job yet, so that one broken node cannot use up its attempts."""
    tried = {(result_of(store, earlier) or {}).get("nodeId") for earlier in attempts_of(job)}
    node = min(fitting, key=lambda node: (node["nodeId"] in tried, node["free"]["cpu"]))
    if node["nodeId"] in tried and busy - tried:
        return None
    return node


def place_jobs(store, tasks, nodes, service):
    """Moves the finished jobs, and returns the placements of those that fit."""
    placed = {task["taskId"] for task in tasks}
    busy = {task["nodeId"] for task in tasks if not result_of(store, task["taskId"])}
    placements = []
    for job in waiting_jobs(store):
        task_id, command = next_attempt(store, job)
        if not command or task_id in placed or len(placements) == PER_PLAN:
            continue
        # One invalid placement would make the whole plan invalid. Berth counts characters in UTF-16.
        if len(command.encode("utf-16-le")) > 2 * PAYLOAD_LENGTH:
            record(store, task_id, {"state": "invalid", "message": f"the command has over {PAYLOAD_LENGTH} characters"})
            continue
        fitting = [node for node in nodes.values() if accepts(node, is_daemon=False)]
        if not fitting:
            if not busy:
                tell_once(f"jobs wait for room: no node that takes tasks has {NEEDS} free")
            continue
        node = choose_node(store, job, fitting, busy)
        if not node:
            continue
        busy.add(node["nodeId"])
        for name, amount in {**NEEDS, "max-tasks": 1}.items():
            node["free"][name] -= amount
        # With the default desiredState, Berth keeps the ended task until this queue stops it.
        task = {"taskId": task_id, "serviceId": service, "slot": int(job.name), "nodeId": node["nodeId"]}
        placements.append({**task, "resources": NEEDS, "payload": command, "ifNew": True})
    return placements


def remove_old_tasks(pool, store, tasks, plan_seconds):
    """Has the tasks deleted whose results are old enough, and stops those that are lost."""
    stops = []
    for task in tasks:
        result = result_of(store, task["taskId"])
        if not result or task["desiredState"] == "remove":
            continue
        stop = {**name_of(task), "nodeId": task["nodeId"]}
        # ifNew protects a task only while it exists, so it must outlast its plans. The factor allows for clocks that differ.
        if time.time() > result["recordedAt"] + 2 * plan_seconds:
            stops.append({**stop, "desiredState": "remove"})
        elif result["state"] == "lost" and task["desiredState"] == "running":
            stops.append(stop)
    if stops:
        pool.submit(stops=stops[: 10 * PER_PLAN])


def one_round(pool, store, plan_seconds):
    """A round may be killed at any line. What is rejected or expires is still to do in the next."""
    service = service_of(store)
    # This is set before the store is read, so every plan for an attempt expires within plan_seconds of its result.
    not_after = (datetime.now(timezone.utc) + timedelta(seconds=plan_seconds)).isoformat()
    tasks = pool.tasks_of_service(service)
    index, nodes = pool.snapshot()

    record_results(store, tasks, nodes)

    placements = place_jobs(store, tasks, nodes, service)
    if placements:
        result = pool.submit(snapshotIndex=index, notAfter=not_after, placements=placements)
        print("plan", result["planId"], result["status"], *result["problems"], flush=True)

    remove_old_tasks(pool, store, tasks, plan_seconds)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pool")
    parser.add_argument("directory", type=Path)
    parser.add_argument("plan_seconds", type=float, nargs="?", default=30, help="the same for all copies")
    args = parser.parse_args()
    for folder in ("waiting", "done", "failed", "results"):
        (args.directory / folder).mkdir(parents=True, exist_ok=True)
    berth_pool = Pool(args.pool)
    with contextlib.suppress(KeyboardInterrupt):
        while True:
            try:
                one_round(berth_pool, args.directory, args.plan_seconds)
            except AWS_ERRORS as error:
                print(f"trying again: {error}", file=sys.stderr)
            time.sleep(1)
