/** Decides which partitions a read covers, and where each starts. */
import { type ControlPage, MillraceError, newestData } from '@millrace/record'
import { wallMs } from '@millrace/record/real-timers'
import type { TopicView } from '../cluster/topic-view.ts'
import type { PartitionStart } from './partition-cursor.ts'
import { partitionOffsets } from './partition-offsets.ts'
import type { ReadStart } from './read-position.ts'
import type { ReaderContext, StreamOptions } from './reader-context.ts'
import { untilAnswered } from './until-answered.ts'

/**
 * @param partitions restricts the read to these partitions
 * @throws UNKNOWN_TOPIC, UNKNOWN_PARTITION, TOPIC_REPLACED, UNREACHABLE, CANCELLED
 */
export async function startsOf(
  context: ReaderContext,
  options: StreamOptions,
  start: ReadStart,
  partitions: readonly number[] | undefined,
): Promise<readonly PartitionStart[]> {
  const startedAt = context.now()
  const known = context.directory.known(options.topic)
  const isWhole = partitions === undefined && start.others !== null
  const isEnough = known !== undefined && !isWhole && canUse(known, start, partitions)
  // Only a finite read needs the current partition count: a live read discovers new partitions, and indexed topics gain
  // none.
  const needsAll = isWhole && !options.live && options.key === undefined
  const view = isEnough ? known : await currentView(context, options, startedAt, needsAll)
  const starts = chosen(view, start, partitions)
  return start.last === 0 ? starts : newest(context, options, startedAt, start.last, starts)
}

/** Whether the cached metadata matches the position's topic and covers all requested partitions. */
function canUse({ id, partitions: count }: TopicView, start: ReadStart, partitions?: readonly number[]): boolean {
  const wanted = partitions ?? [...start.named.keys()]
  return (start.topicId === 0 || start.topicId === id) && wanted.every(partition => partition < count)
}

async function currentView(
  context: ReaderContext,
  options: StreamOptions,
  startedAt: number,
  needsAll: boolean,
): Promise<TopicView> {
  const { directory } = context
  const { topic, signal, identity } = options
  return await untilAnswered(context, options, startedAt, async () => {
    const view = await (needsAll ? directory.current(topic, signal) : directory.refresh(topic, signal))
    // Without a position token, the read binds to whichever topic has the name when it subscribes.
    if (identity.id !== 0) identity.check(view.id)
    return view
  })
}

function chosen(
  { name, partitions: count }: TopicView,
  start: ReadStart,
  partitions?: readonly number[],
): PartitionStart[] {
  const { named, others, only } = start
  const all = others === null ? [...named.keys()] : Array.from({ length: count }, (_, i) => i)
  const wanted = partitions ?? (only ? [only(count)] : [...new Set([...all, ...named.keys()])])
  return wanted.map(partition => {
    const from = named.get(partition) ?? others
    if (Number.isInteger(partition) && partition >= 0 && partition < count && from !== null) return { partition, from }
    throw new MillraceError(
      'UNKNOWN_PARTITION',
      `partition ${partition}: ${name} has partitions 0 to ${count - 1}${from === null ? ', and the position names another' : ''}`,
      { details: { partition, partitions: count } },
    )
  })
}

/**
 * Finds the start offsets for the newest `count` records. Also fixes the end offsets, so that a finite read ignores
 * later appends.
 */
async function newest(
  context: ReaderContext,
  options: StreamOptions,
  startedAt: number,
  count: number,
  starts: readonly PartitionStart[],
): Promise<readonly PartitionStart[]> {
  const partitions = starts.map(({ partition }) => partition)
  const ranges = await partitionOffsets(context, options, startedAt, partitions)
  const offsetsAt = async (timeMs: number): Promise<readonly number[]> =>
    (await partitionOffsets(context, options, startedAt, partitions, { time: BigInt(timeMs) })).map(
      ({ atTime }) => atTime,
    )
  const controlIn = async (partition: number, from: number, end: number): Promise<ControlPage> => {
    const query = { controlFrom: BigInt(from), controlEnd: BigInt(end) }
    const { control } = (await partitionOffsets(context, options, startedAt, [partition], query))[0]!
    return options.withControl ? { ...control, offsets: [] } : control
  }
  const offsets = await newestData(ranges, count, { offsetsAt, controlIn }, wallMs())
  return ranges.map(({ partition, first, end }, i) => {
    const offset = offsets[i]!
    // At the log start use `earliest`, so that the read survives if retention removes the oldest records first.
    const from = offset === first && first < end ? ({ at: 'earliest' } as const) : ({ at: 'offset', offset } as const)
    return { partition, from, end }
  })
}
