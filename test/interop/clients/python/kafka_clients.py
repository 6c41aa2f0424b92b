from collections.abc import Callable

import confluent_kafka
import kafka

# Longer than the 0.5 s for which a fetch of these clients waits by default.
IDLE_SECONDS = 1.2

# Returns offsets and values, or none if the time in seconds has passed.
Poll = Callable[[float], list[tuple[int, bytes]]]


class KafkaClient:
    def __init__(self, address: str) -> None:
        self.address = address

    def consumer(self, topic: str) -> Poll:
        raise NotImplementedError

    def read(self, topic: str) -> None:
        poll = self.consumer(topic)
        while True:
            records = poll(IDLE_SECONDS)
            if not records:
                print("idle")
            for offset, value in records:
                print(offset, value.decode())
                if value == b"end":
                    return

    def wait(self, topic: str, seconds: float) -> None:
        # These clients report a deadline by returning nothing.
        if not self.consumer(topic)(seconds):
            print("error deadline_exceeded")


class KafkaPython(KafkaClient):
    Error = kafka.errors.BrokerResponseError

    def append(self, topic: str, values: list[bytes]) -> None:
        producer = kafka.KafkaProducer(bootstrap_servers=self.address)
        for sent in [producer.send(topic, value) for value in values]:
            sent.get()
        producer.close()

    def consumer(self, topic: str) -> Poll:
        consumer = kafka.KafkaConsumer(bootstrap_servers=self.address)
        partition = kafka.TopicPartition(topic, 0)
        consumer.assign([partition])
        consumer.seek(partition, 0)
        return lambda seconds: [
            (record.offset, record.value) for record in consumer.poll(seconds * 1000).get(partition, [])
        ]

    def code(self, error: kafka.errors.BrokerResponseError) -> int:
        return error.errno


class ConfluentKafka(KafkaClient):
    Error = confluent_kafka.KafkaException

    def append(self, topic: str, values: list[bytes]) -> None:
        producer = confluent_kafka.Producer({"bootstrap.servers": self.address})
        errors = []
        for value in values:
            producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        for error in filter(None, errors):
            raise confluent_kafka.KafkaException(error)

    def consumer(self, topic: str) -> Poll:
        consumer = confluent_kafka.Consumer({"bootstrap.servers": self.address, "group.id": topic})
        consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])

        def poll(seconds: float) -> list[tuple[int, bytes]]:
            message = consumer.poll(seconds)
            if message is None:
                return []
            if message.error():
                raise confluent_kafka.KafkaException(message.error())
            return [(message.offset(), message.value())]

        return poll

    def code(self, error: confluent_kafka.KafkaException) -> int:
        return error.args[0].code()
