import json

from cluster import RETRYABLE, next_node, send


def events(response):
    event = {}
    for line in response:
        if line == b"\n":
            yield event
            event = {}
        else:
            name, _, value = line.partition(b":")
            event[name] = value.strip()


def follow(topic, position=""):
    query = {"from": "earliest", "live": "true"}
    while True:
        headers = {"Accept": "text/event-stream", "Last-Event-ID": position}
        try:
            with send(f"topics/{topic}/records", query, headers) as response:
                for event in events(response):
                    position = event.get(b"id", b"").decode() or position
                    if event.get(b"event") == b"error":
                        error = json.loads(event[b"data"])["error"]
                        raise (ConnectionError if error["retryable"] else RuntimeError)(error)
                    if event.get(b"data"):
                        yield json.loads(event[b"data"]), position
            next_node("the response has ended")
        except RETRYABLE as error:
            next_node(error)


if __name__ == "__main__":
    for record, position in follow("payments"):
        print(json.dumps(record["value"]), flush=True)
