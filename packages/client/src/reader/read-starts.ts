/** Decides which partitions a read has, and where each begins. */
import { type ControlPage, MillraceError, newestData } from '@millrace/record'
import { wallMs } from '@millrace/record/real-timers'
import type { TopicView } from '../cluster/cluster-directory.ts'
import type { PartitionStart } from './partition-cursor.ts'
import { partitionOffsets } from './partition-offsets.ts'
import type { ReadStart } from './read-position.ts'
import type { ReaderContext, StreamOptions } from './reader-context.ts'
import { untilAnswered } from './until-answered.ts'

/**
 * @param partitions only these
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
  // A live read finds added partitions later, and the number of partitions of a topic with keys is fixed.
  const needsAll = isWhole && !options.live && options.key === undefined
  const view = isEnough ? known : await currentView(context, options, startedAt, needsAll)
  const starts = chosen(view, start, partitions)
  return start.last === 0 ? starts : newest(context, options, startedAt, start.last, starts)
}

/** Whether what is known of the topic is enough: the number of partitions may have changed since. */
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
    // Without a position of the past, the topic is whichever has the name when its records are read.
    if (identity.id !== 0) identity.check(view.id)
    return view
  })
}

/** @throws UNKNOWN_PARTITION */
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

/** The newest `count` records of these partitions. A read that is not live ends there, also if more is appended meanwhile. */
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
    const question = { controlFrom: BigInt(from), controlEnd: BigInt(end) }
    const { control } = (await partitionOffsets(context, options, startedAt, [partition], question))[0]!
    return options.withControl ? { ...control, offsets: [] } : control
  }
  const offsets = await newestData(ranges, count, { offsetsAt, controlIn }, wallMs())
  return ranges.map(({ partition, first, end }, i) => {
    const offset = offsets[i]!
    // Retention may remove the oldest before they are read: what is left is the newest all the same.
    const from = offset === first && first < end ? ({ at: 'earliest' } as const) : ({ at: 'offset', offset } as const)
    return { partition, from, end }
  })
}
