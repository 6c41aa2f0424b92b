import json
import logging
import os
import time
from collections import deque
from http.client import HTTPException
from urllib.error import HTTPError
from urllib.parse import urlencode
from urllib.request import Request, urlopen

nodes = deque(os.environ.get("MILLRACE_URL", "http://127.0.0.1:7070").split(","))
RETRYABLE = (OSError, HTTPException)


def send(path, query, headers, data=None):
    request = Request(f"{nodes[0]}/v1/{path}?{urlencode(query)}", data, headers)
    if token := os.environ.get("MILLRACE_TOKEN"):
        request.add_header("Authorization", f"Bearer {token}")
    try:
        return urlopen(request, timeout=30)
    except HTTPError as error:
        kind = ConnectionError if error.code in (429, 502, 503, 504) else RuntimeError
        raise kind(f"{error.code} {error.read().decode()}") from None


def next_node(reason):
    logging.warning("%s: %s", nodes[0], reason)
    nodes.rotate(-1)
    time.sleep(1)


def post(path, body=None, **query):
    """Tries the nodes in turn, for two minutes."""
    data = json.dumps(body).encode()
    deadline = time.monotonic() + 120
    while True:
        try:
            with send(path, query, {"Content-Type": "application/json"}, data) as response:
                return json.load(response)
        except RETRYABLE as error:
            if time.monotonic() > deadline:
                raise
            next_node(error)
