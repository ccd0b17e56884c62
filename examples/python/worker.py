"""A worker that keeps a service running: it fills empty slots by best fit, and replaces tasks that end or must move.

It does not roll out a new command, lower the count, spread tasks, or wait before a restart: `berth apply` does.
"""

import argparse
import sys
import time
import uuid

from berth import AWS_ERRORS, ENDS, STOPS, Pool, name_of

NEEDS = {"cpu": 500, "memory": 256}

# The slots that have been reported as waiting for room.
waiting = set()


def accepts(node, is_daemon):
    is_eligible = node["eligibility"] == "eligible" or node.get("eligibleAt", float("inf")) <= time.time() * 1000
    has_room = all(node["free"].get(name, 0) >= amount for name, amount in {**NEEDS, "max-tasks": 1}.items())
    return node["status"] == "ready" and is_eligible and has_room and (is_daemon or not node["drain"])


def may_stay(task, nodes):
    node = nodes.get(task["nodeId"])
    if task["state"] in ENDS or not node or node["status"] == "down":
        return False
    return task.get("toleratesDrain") or not node["drain"]


def plan_for(place, wanted, nodes, args):
    """The plan that gives a slot a new task in place of its `wanted` ones; None if no node has room."""
    is_daemon = "nodeId" in place
    candidates = [node for name, node in nodes.items() if place.get("nodeId", name) == name and accepts(node, is_daemon)]
    if not candidates:
        return None
    placement = {
        **place,
        "serviceId": args.service,
        "taskId": uuid.uuid4().hex,
        "nodeId": min(candidates, key=lambda node: node["free"]["cpu"])["nodeId"],
        "resources": NEEDS,
        "payload": args.command,
        "toleratesDrain": is_daemon,
        # Berth rejects the placement if the slot has another live task, so any number of these workers can run.
        "replaces": next((task["taskId"] for task in wanted if task["state"] not in ENDS), None),
    }
    # An ended task is stopped too. That tells the task reaper that its end was dealt with.
    stops = [{**name_of(task), "nodeId": task["nodeId"]} for task in wanted]
    return {"placements": [placement], "stops": stops, "allAtOnce": True}


def reconcile(pool, args):
    """Goes through all slots once. A slot whose plan is rejected is still empty in the next round, and is planned again."""
    tasks = [task for task in pool.tasks_of_service(args.service) if task["desiredState"] not in STOPS]
    index, nodes = pool.snapshot()
    places = [{"slot": slot + 1} for slot in range(args.slots)] or [{"nodeId": node} for node in nodes]
    for place in places:
        wanted = [task for task in tasks if all(task.get(field) == value for field, value in place.items())]
        if any(may_stay(task, nodes) for task in wanted):
            continue
        plan = plan_for(place, wanted, nodes, args)
        if not plan:
            if str(place) not in waiting:
                print(place, f"waits for a node with {NEEDS} free", flush=True)
            waiting.add(str(place))
            continue
        waiting.discard(str(place))
        result = pool.submit(snapshotIndex=index, **plan)
        if result["status"] == "invalid":
            sys.exit(f"the plan is invalid: {result['problems']}")
        print(place, result["status"], *(node["message"] for node in result["rejectedNodes"]), flush=True)
        index, nodes = pool.snapshot(at_least=result["refreshIndex"])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pool")
    parser.add_argument("service")
    parser.add_argument("slots", type=int, help="number of tasks; 0 for a daemon on every node, draining ones too")
    parser.add_argument("command", help="shell command that each task runs")
    args = parser.parse_args()
    pool = Pool(args.pool)
    while True:
        try:
            reconcile(pool, args)
        except AWS_ERRORS as error:
            print(f"trying again: {error}", file=sys.stderr)
        time.sleep(1)


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        pass
