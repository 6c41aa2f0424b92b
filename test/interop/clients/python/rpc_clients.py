from collections.abc import Iterable

import grpc
from connectrpc.errors import ConnectError
from protobuf import Oneof

from proto.python.gen.millrace.v1alpha1 import log_pb as pb
from proto.python.gen.millrace.v1alpha1.log_connect import LogServiceClientSync


def append_request(topic: str, values: list[bytes]) -> pb.AppendRequest:
    records = pb.PlainRecords(records=[pb.PlainRecord(value=value) for value in values])
    return pb.AppendRequest(topic=topic, body=Oneof("records", records))


def read_request(topic: str, live: bool) -> pb.ReadRequest:
    start = pb.StartPosition(position=Oneof("earliest", True))
    return pb.ReadRequest(topic=topic, from_=start, format=pb.Format.RECORDS, live=live, accepts_gaps=True)


def print_records(responses: Iterable[pb.ReadResponse]) -> None:
    for response in responses:
        if response.event.field == "records":
            for record in response.event.value.records:
                print(record.offset, record.value.decode())


class ConnectRpc:
    Error = ConnectError

    def __init__(self, address: str) -> None:
        self.log = LogServiceClientSync(f"http://{address}")

    def append(self, topic: str, values: list[bytes]) -> None:
        self.log.append(append_request(topic, values))

    def read(self, topic: str) -> None:
        print_records(self.log.read(read_request(topic, False)))

    def wait(self, topic: str, seconds: float) -> None:
        print_records(self.log.read(read_request(topic, True), timeout_ms=int(seconds * 1000)))

    def code(self, error: ConnectError) -> str:
        return error.code.value


class Grpcio:
    Error = grpc.RpcError

    def __init__(self, address: str) -> None:
        channel = grpc.insecure_channel(address)
        service = "/millrace.v1alpha1.LogService"
        self.call_append = channel.unary_unary(
            f"{service}/Append", pb.AppendRequest.to_binary, pb.AppendResponse.from_binary
        )
        self.call_read = channel.unary_stream(f"{service}/Read", pb.ReadRequest.to_binary, pb.ReadResponse.from_binary)

    def append(self, topic: str, values: list[bytes]) -> None:
        self.call_append(append_request(topic, values))

    def read(self, topic: str) -> None:
        print_records(self.call_read(read_request(topic, False)))

    def wait(self, topic: str, seconds: float) -> None:
        print_records(self.call_read(read_request(topic, True), timeout=seconds))

    def code(self, error: grpc.RpcError) -> str:
        return error.code().name.lower()
