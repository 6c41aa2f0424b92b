import type { Broker } from '@millrace/broker'
import { type Client, connect, type TopicDescription } from '@millrace/client'
import { vi } from 'vitest'

/** Gives a topic this many partitions, and catches the warning that it can never be erased. */
export async function addPartitions({ topics }: Client, name: string, partitions: number): Promise<TopicDescription> {
  using _ = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
  return await topics.alter(name, { partitions })
}

/** Adds partitions to the topic `jobs`, and replaces the client by a new one, which knows them at once. */
export async function growJobs(broker: Broker, client: Client, partitions: number): Promise<Client> {
  await addPartitions(client, 'jobs', partitions)
  await client.close()
  return connect(broker)
}
