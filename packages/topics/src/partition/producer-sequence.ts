/**
 * Producer sequence numbers. SDK producers count batches. Kafka producers count records, wrapping to 0 after 2^31 − 1,
 * and a batch has the number of its first record. The producer id shows the scheme, so frames, checkpoints and backups
 * need no extra field.
 */

/** The first half of a Kafka producer's stored id. The second half is the id that the client knows. */
const KAFKA_PREFIX = 'mr-kafka'
const SEQUENCES = 2 ** 31

/** The 16 bytes that stand for a producer of Kafka's protocol. */
export function kafkaProducerId(id: number): Uint8Array {
  const bytes = Buffer.alloc(16)
  bytes.write(KAFKA_PREFIX, 'latin1')
  bytes.writeBigInt64BE(BigInt(id), KAFKA_PREFIX.length)
  return new Uint8Array(bytes)
}

export function isKafkaProducer(id: Uint8Array): boolean {
  for (let i = 0; i < KAFKA_PREFIX.length; i++) if (id[i] !== KAFKA_PREFIX.charCodeAt(i)) return false
  return true
}

/**
 * Whether the producer's sequence numbers count records, as in Kafka.
 * @param key its id as a string, from `producerKey`
 */
export function countsRecords(key: string): boolean {
  return key.startsWith(KAFKA_PREFIX)
}

/** The sequence of the batch that follows. */
export function sequenceAfter(
  key: string,
  { sequence, count }: { readonly sequence: number; readonly count: number },
): number {
  return countsRecords(key) ? (sequence + count) % SEQUENCES : sequence + 1
}
