import json
import logging
import signal
from threading import Event

from cluster import post


def work(topic, group, handle, lease_ms=60_000):
    path = f"topics/{topic}/groups/{group}"
    stopping = Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    while not stopping.is_set():
        jobs = post(f"{path}/take", max=10, waitMs=5_000, leaseMs=lease_ms)["records"]
        receipts = [job["receipt"] for job in jobs]
        for at, job in enumerate(jobs):
            if job["receipt"] in post(f"{path}/settle", {"extend": receipts[at:]})["lost"]:
                continue
            try:
                handle(job)
                outcome = {"ack": [job["receipt"]]}
            except Exception as error:
                logging.exception("a job has failed")
                outcome = {"nack": [{"receipt": job["receipt"], "reason": repr(error)[:200]}]}
            post(f"{path}/settle", outcome)


def book(job):
    print(json.dumps(job["value"]), flush=True)


if __name__ == "__main__":
    work("payments", "booking", book)
