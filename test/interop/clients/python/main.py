"""The drivers of the Python clients. ../driver.ts describes their arguments and their output."""

import sys

from kafka_clients import ConfluentKafka, KafkaPython
from rpc_clients import ConnectRpc, Grpcio

CLIENTS = {"connectrpc": ConnectRpc, "grpcio": Grpcio, "kafka-python": KafkaPython, "confluent-kafka": ConfluentKafka}
DEADLINE_SECONDS = 0.5


def main(name: str, address: str, command: str, topic: str, *values: str) -> None:
    client = CLIENTS[name](address)
    commands = {
        "append": lambda: client.append(topic, [value.encode() for value in values]),
        "read": lambda: client.read(topic),
        "wait": lambda: client.wait(topic, DEADLINE_SECONDS),
    }
    try:
        commands[command]()
    except client.Error as error:
        print(repr(error), file=sys.stderr)
        print("error", client.code(error))


main(*sys.argv[1:])
