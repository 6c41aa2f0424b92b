import type { Client, TopicDescription } from '@millrace/client'
import { vi } from 'vitest'

/** Gives a topic this many partitions, and catches the warning that it can never be erased. */
export async function addPartitions({ topics }: Client, name: string, partitions: number): Promise<TopicDescription> {
  using _ = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
  return await topics.alter(name, { partitions })
}
