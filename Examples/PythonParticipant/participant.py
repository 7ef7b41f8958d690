#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A saga participant that books rooms behind a barrier, with only the standard library.

Usage: participant.py DATABASE [PORT]. Create the barrier's tables first:

    redlock store migrate barrier --store sqlite:DATABASE

POST /book takes the number of nights as JSON, and POST /cancel compensates it.
"""

import json
import sqlite3
import sys
import uuid
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

# The status, the header Saga-Result, and the body.
Reply = tuple[int, str, str]


@dataclass
class Call:
    saga: str
    step: str
    operation: str
    shard: str
    token: int


class Refusal(Exception):
    """Raised by a step that refuses for good."""


def admit(db: sqlite3.Connection, call: Call) -> Reply | None:
    """Rejects a stale coordinator, and a saga from before the last purge."""
    db.execute(
        "INSERT INTO saga_barrier_shards AS kept (shard, token, refuse_before_ms)"
        " SELECT ?, ?, refuse_before_ms FROM saga_barrier_epoch WHERE true"
        " ON CONFLICT (shard) DO UPDATE SET token = excluded.token WHERE kept.token < excluded.token",
        (call.shard, call.token),
    )
    token, epoch = db.execute(
        "SELECT token, refuse_before_ms FROM saga_barrier_shards WHERE shard = ?",
        (call.shard,),
    ).fetchone()
    if token != call.token:
        return 409, "staleCoordinator", f"the barrier has seen the token {token}"
    if uuid.UUID(call.saga).int >> 80 < epoch:
        return 410, "tooOld", "the saga predates the last purge"
    return None


def barrier(db: sqlite3.Connection, call: Call, work: Callable[[], object]) -> Reply:
    """Runs the work at most once. The caller commits before it sends the reply, also a refusal."""
    if rejection := admit(db, call):
        return rejection
    key = (call.saga, call.step)
    phase, reply = db.execute(
        "SELECT phase, reply FROM saga_barrier WHERE saga = ? AND step = ?", key
    ).fetchone() or (None, "")

    def store(phase: str, reply: str) -> str:
        db.execute(
            "INSERT INTO saga_barrier (saga, step, phase, reply) VALUES (?, ?, ?, ?)"
            " ON CONFLICT (saga, step) DO UPDATE SET phase = excluded.phase, reply = excluded.reply",
            (*key, phase, reply),
        )
        return reply

    match call.operation, phase:
        case "compensation", None:
            return 200, "emptyCompensation", store("blocked", "null")
        case "compensation", "refused" | "blocked":
            return 200, "emptyCompensation", "null"
        case "inquiry", None:
            return 422, "refused", store("refused", "the action had not arrived")
        case ("compensation", "done") | (_, None):
            pass
        case ("compensation", "undone") | (_, "done"):
            return 200, "duplicate", reply
        case _, "refused":
            return 422, "refused", reply
        case _:
            return (
                409,
                "blockedByCompensation",
                "the action came after its compensation",
            )

    db.execute("SAVEPOINT work")
    try:
        return (
            200,
            "performed",
            store("undone" if phase else "done", json.dumps(work())),
        )
    except Refusal as refusal:
        db.execute("ROLLBACK TO work")
        return (
            422,
            "refused",
            store("refused", str(refusal))
            if call.operation == "action"
            else str(refusal),
        )


def book(db: sqlite3.Connection, call: Call, nights: object) -> object:
    if not isinstance(nights, int) or not 1 <= nights <= 30:
        raise Refusal("a booking has 1 to 30 nights")
    db.execute("INSERT INTO bookings VALUES (?, ?)", (call.saga, nights))
    return {"nights": nights}


def cancel(db: sqlite3.Connection, call: Call, _: object) -> object:
    db.execute("DELETE FROM bookings WHERE saga = ?", (call.saga,))
    return None


ROUTES = {
    ("/book", "action"): book,
    ("/book", "retriableAction"): book,
    ("/book", "inquiry"): book,
    ("/cancel", "compensation"): cancel,
}


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        status, result, body = self.decide()
        self.send_response(status)
        self.send_header("Saga-Result", result)
        self.send_header("Content-Length", str(len(body.encode())))
        self.end_headers()
        self.wfile.write(body.encode())

    def decide(self) -> Reply:
        headers = {name.lower(): value for name, value in self.headers.items()}
        try:
            payload = json.loads(
                self.rfile.read(int(headers.get("content-length", 0))) or "null"
            )
            saga = str(uuid.UUID(headers["saga-id"]))
            call = Call(
                saga,
                headers["saga-step"],
                headers["saga-operation"],
                headers["saga-shard"],
                int(headers["fencing-token"]),
            )
            step = ROUTES[self.path, call.operation]
        except (KeyError, ValueError) as error:
            return 400, "invalidArgument", f"missing or invalid: {error}"
        try:
            with closing(sqlite3.connect(sys.argv[1])) as db, db:
                db.execute("BEGIN IMMEDIATE")
                return barrier(db, call, lambda: step(db, call, payload))
        except sqlite3.OperationalError as error:
            return 503, "storeUnavailable", str(error)


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    with closing(sqlite3.connect(sys.argv[1])) as db:
        db.execute(
            "CREATE TABLE IF NOT EXISTS bookings (saga text NOT NULL, nights integer NOT NULL)"
        )
    server = ThreadingHTTPServer(
        ("127.0.0.1", int(sys.argv[2]) if len(sys.argv) > 2 else 0), Handler
    )
    print(f"http://127.0.0.1:{server.server_port}", flush=True)
    server.serve_forever()


if __name__ == "__main__":
    main()
