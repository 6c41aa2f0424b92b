/** Works through a list of a request, so that other calls get their turns. */
import { giveWay } from '../../../base/support/give-way.ts'
import { ConnectionEnd, type KafkaCall } from '../kafka-call.ts'

/** A client may send a request and close its connection. Only a longer list is given up then. */
const UNATTENDED_ITEMS_MAX = 1_024

/**
 * @param width how many items are worked on at a time
 * @returns the results in the order of the items
 * @throws ConnectionEnd; what `work` throws
 */
export async function mapInPieces<T, R>(
  { signal }: Pick<KafkaCall, 'signal'>,
  items: readonly T[],
  width: number,
  work: (item: T) => R | Promise<R>,
): Promise<R[]> {
  const results: R[] = []
  let next = 0
  const workOn = async (): Promise<void> => {
    while (next < items.length) {
      const at = next++
      if (at > 0) await giveWay()
      if (at >= UNATTENDED_ITEMS_MAX && signal.aborted) throw new ConnectionEnd('the client has gone')
      results[at] = await work(items[at]!)
    }
  }
  await Promise.all(Array.from({ length: Math.min(width, items.length) }, workOn))
  return results
}

/** For look-ups of one request, which may repeat a name. */
export function onceForEach<R>(find: (name: string) => Promise<R>): (name: string) => Promise<R> {
  const found = new Map<string, Promise<R>>()
  return name => {
    const known = found.get(name) ?? find(name)
    found.set(name, known)
    return known
  }
}
