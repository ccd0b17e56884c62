"""Berth's protocol on boto3 alone: see docs/protocol.md and docs/reference/tables.md. Copy it into your project."""

import gzip
import hashlib
import json
import os
import sys
import time
import uuid
from collections import Counter
from decimal import Decimal

import boto3
from boto3.dynamodb.conditions import Key
from botocore.exceptions import BotoCoreError, ClientError

ENDS = {"complete", "shutdown", "failed", "rejected", "orphaned"}
STOPS = {"shutdown", "remove"}
# What these programs need of a stored task.
TASK_FIELDS = {"nodeId": str, "state": str, "desiredState": str, "released": bool, "resources": dict, "createdAt": int}
SERVICE_PARTITIONS = 8
# The index may show a task late, so it is asked again for the same version, after pauses that double within these seconds.
AGAIN_LEAST, AGAIN_MOST = 5, 300

# A loop goes on after these errors. Every call may be repeated.
AWS_ERRORS = (BotoCoreError, ClientError, TimeoutError)


def setting(name):
    return os.environ.get(name) or sys.exit(
        f"{name} is not set; run berth up --write-env berth.env, and here: . ./berth.env\n"
        'On AWS, set AWS_REGION, and run: eval "$(berth env --prefix PREFIX)", with --agent for an agent'
    )


def address(service):
    """Old versions of boto3 read neither of these variables by themselves."""
    return {"region_name": setting("AWS_REGION"), "endpoint_url": os.environ.get(f"AWS_ENDPOINT_URL_{service}")}


def plain(value):
    """The value with int in place of boto3's Decimal, so that it can be sent as JSON."""
    if isinstance(value, dict):
        return {name: plain(inner) for name, inner in value.items()}
    if isinstance(value, list):
        return [plain(inner) for inner in value]
    return int(value) if isinstance(value, Decimal) and value == int(value) else value


def key_of(task):
    """A task is named by its slot and its id."""
    return task["slotKey"], task["taskId"]


def name_of(task):
    """The fields by which a stop or a report names a task."""
    return {"serviceId": "", **{field: task[field] for field in ("serviceId", "slot", "taskId") if field in task}}


def is_sound(task):
    """False if a stored task is damaged, so that it cannot be used."""
    has_fields = all(isinstance(task.get(field), kind) for field, kind in TASK_FIELDS.items())
    if not has_fields or not isinstance(task.get("payload", ""), str):
        return False
    return all(isinstance(amount, int) for amount in task["resources"].values())


class Pool:
    """One pool of the Berth that the environment names."""

    def __init__(self, name):
        self.name = name
        self.sqs = boto3.client("sqs", **address("SQS"))
        self.dynamo = boto3.resource("dynamodb", **address("DYNAMODB"))
        item = self._get("POOLS", pool=name)
        if not item:
            sys.exit(f"there is no pool {name}; create it with: berth pool set {name} --create")
        self.shards = item["shards"]
        # By node: when its version was first seen, and when its tasks were last read.
        self._reads = {}
        self._damaged = set()

    def snapshot(self, at_least=0):
        """Returns an index, and the accounts of all nodes by id with every commit up to that index."""
        while True:
            pool = self._get("POOLS", pool=self.name)
            is_writing = pool.get("open", {}).get("phase") == "decided"
            index = pool["open"]["index"] - 1 if is_writing else pool["index"]
            if index >= at_least:
                break
            time.sleep(0.1)
        nodes = {
            account["nodeId"]: account
            for shard in range(self.shards)
            for account in self._query("NODES", "poolShard", f"{self.name}#{shard}", ConsistentRead=True)
        }
        # A query can miss a commit of the last moment.
        newest = {node: commit["index"] for commit in pool.get("recent", []) for node in commit["nodes"]}
        for node, written in newest.items():
            if node in nodes and nodes[node]["index"] < written:
                nodes[node] = self._account(node)
        return index, {node: account for node, account in nodes.items() if account}

    def submit(self, **fields):
        """Sends a plan under a new id and returns its result. After a TimeoutError the plan may be applied or not."""
        plan_id = uuid.uuid4().hex
        plan = {"validForSeconds": 60, **fields, "planId": plan_id, "pool": self.name}
        self.sqs.send_message(
            QueueUrl=setting("BERTH_QUEUE_PLANS"),
            MessageBody=json.dumps(plan),
            MessageGroupId=self.name,
            MessageDeduplicationId=plan_id,
        )
        deadline = time.monotonic() + plan["validForSeconds"]
        pause = 0.05
        while time.monotonic() < deadline:
            time.sleep(pause)
            pause = min(2 * pause, 0.5)
            item = self._get("PLANS", planId=plan_id) or {}
            if "result" in item:
                return item["result"]
            if "resultPacked" in item:
                return json.loads(gzip.decompress(item["resultPacked"].value))
        raise TimeoutError(f"plan {plan_id} has no result yet")

    def tasks_of_service(self, service):
        """All tasks of a service, history included. One that was placed just now may be missing, and so is a damaged one."""
        return self._tasks(
            key_of(item)
            for part in range(SERVICE_PARTITIONS)
            for item in self._query("TASKS", "poolService", f"{self.name}#{service}#{part}", IndexName="by-service")
        )

    def report(self, node, reports):
        """Sends up to 100 reports about a node and its tasks. A message without reports is a heartbeat."""
        message = {"pool": self.name, "nodeId": node, "reports": reports}
        self.sqs.send_message(QueueUrl=setting("BERTH_QUEUE_REPORTS"), MessageBody=json.dumps(message))

    def tasks_of(self, node, version, known):
        """Returns a version and the node's tasks that have not ended. Pass both to the next call; at first None and []."""
        account = self._account(node)
        current = account and (account["incarnation"], account["version"])
        now = first = time.monotonic()
        if current and current == version and node in self._reads:
            first, last = self._reads[node]
            if now - last < min(max(last - first, AGAIN_LEAST), AGAIN_MOST):
                return version, known
        listed = self._query("TASKS", "poolNode", f"{self.name}#{node}", IndexName="by-node")
        # The index may lag, so known tasks are read by their keys.
        tasks = [task for task in self._tasks(map(key_of, [*listed, *known]), known) if task["nodeId"] == node]
        is_whole = account and adds_up(account, tasks) and self._account(node) == account
        self._reads[node] = first, now
        return current if is_whole else None, [task for task in tasks if task["state"] not in ENDS]

    def has_node(self, node):
        """False until the node's registration is applied, and after its removal."""
        return self._account(node) is not None

    def _account(self, node):
        shard = int.from_bytes(hashlib.sha256(node.encode()).digest()[:4], "big") % self.shards
        return self._get("NODES", poolShard=f"{self.name}#{shard}", nodeId=node)

    def _get(self, table, **key):
        request = {"TableName": setting(f"BERTH_TABLE_{table}"), "Key": key, "ConsistentRead": True}
        return plain(self.dynamo.meta.client.get_item(**request).get("Item"))

    def _query(self, table, attribute, partition, **options):
        pages = self.dynamo.meta.client.get_paginator("query").paginate(
            TableName=setting(f"BERTH_TABLE_{table}"), KeyConditionExpression=Key(attribute).eq(partition), **options
        )
        return [plain(item) for page in pages for item in page["Items"]]

    def _tasks(self, keys, known=()):
        """Reads tasks by their keys. A damaged one must not hide the others: it stays as it is in `known`, or is left out."""
        table = setting("BERTH_TABLE_TASKS")
        left = [{"slotKey": slot, "taskId": task} for slot, task in set(keys)]
        tasks = []
        while left:
            answer = self.dynamo.batch_get_item(RequestItems={table: {"Keys": left[:100], "ConsistentRead": True}})
            tasks += plain(answer["Responses"].get(table, []))
            throttled = answer.get("UnprocessedKeys", {}).get(table, {}).get("Keys", [])
            if throttled:
                time.sleep(0.2)
            left = throttled + left[100:]
        damaged = {key_of(task) for task in tasks if not is_sound(task)}
        for slot, task in damaged - self._damaged:
            print(f"task {task} of {slot} is damaged; check the pool with: berth audit --pool {self.name}", file=sys.stderr)
        self._damaged |= damaged
        return [task for task in tasks if key_of(task) not in damaged] + [task for task in known if key_of(task) in damaged]


def adds_up(account, tasks):
    """True if the tasks hold all that the account says is used, so that none is missing."""
    rest = Counter(account["capacity"])
    rest.subtract(account["free"])
    for task in tasks:
        if not task["released"]:
            rest.subtract({**task["resources"], "max-tasks": 1})
    return not any(rest.values())
