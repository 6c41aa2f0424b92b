/**
 * Notes each entry when a node first applies it, before retention or compaction can remove it. That gives the true order of
 * a run. The observer only reads, and takes no simulated time.
 */
import { type Frame, FrameKind, FrameRecords, framePayload, type RecordHeader } from '@millrace/record'
import type { Host } from '../../../../packages/testkit/src/world/index.ts'
import { START_MS } from '../../../../packages/testkit/src/world/simulated-world.ts'
import { currentProcess, type WorldProcess } from '../../../../packages/testkit/src/world/world-process.ts'
import { CatalogueMachine } from '../../../../packages/topics/src/catalogue/catalogue-machine.ts'
import type { CheckpointedMachine } from '../../../../packages/topics/src/checkpoints/checkpointed-machine.ts'
import type { AppliedChange } from '../../../../packages/topics/src/features/groups/state/partition-consumers.ts'
import { PartitionMachine } from '../../../../packages/topics/src/features/partition-machine.ts'
import { isErasure } from '../../../../packages/topics/src/partition/frame-marks.ts'
import { decodeLogStart } from '../../../../packages/topics/src/partition/log-start.ts'
import { type Header, nameIn } from '../base/calls.ts'
import type { Applied, History, PartitionLog, StoredRecord, TopicLog } from '../base/history.ts'
import { LETTERS, type Plan } from '../base/plan.ts'
import type { Recorder } from './recorder.ts'

const DAY_MS = 86_400_000

export function textOf(bytes: Uint8Array | null): string | null {
  return bytes === null ? null : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString()
}

export function headersOf(headers: readonly Pick<RecordHeader, 'name' | 'value'>[]): Header[] {
  return headers.map(({ name, value }) => [name, textOf(value)!])
}

/** Undefined for a host that is no node, such as that of a command that replays a backup. */
export function nodeOf({ name }: Host): number | undefined {
  return name.startsWith('node-') ? Number(name.slice('node-'.length)) : undefined
}

type Applying<M> = (this: M, frame: Frame) => unknown

/** Calls `observe` after each entry that a machine of the class applies. @returns ends that */
function afterApply<M extends CheckpointedMachine>(
  prototype: M,
  observe: (machine: M, frame: Frame, result: unknown) => void,
): () => void {
  const applyFrame = Reflect.get(prototype, 'applyFrame') as Applying<M>
  const observed: Applying<M> = function (frame) {
    const result = applyFrame.call(this, frame)
    observe(this, frame, result)
    return result
  }
  Reflect.set(prototype, 'applyFrame', observed)
  return () => Reflect.set(prototype, 'applyFrame', applyFrame)
}

export class Observer implements Disposable {
  readonly #recorder: Recorder
  readonly #topics: Plan['topics']
  readonly #undo: readonly (() => void)[]
  /** The newest entry of the catalogue that was noted, for each history. */
  readonly #catalogueIndexes = new Map<History, number>()
  readonly #groupNames = new Map<number, string>()
  /** The partitions of the topic for dead letters, by their Raft groups. */
  readonly #letterLogs = new Map<number, number>()
  /** The newest entry of each partition whose parkings were noted. A restore makes new logs. */
  readonly #parkingIndexes = new WeakMap<PartitionLog, number>()
  readonly #machines = new Map<CheckpointedMachine, WorldProcess>()

  /** @param topics the topics to observe */
  constructor(recorder: Recorder, topics: Plan['topics']) {
    this.#recorder = recorder
    this.#topics = topics
    this.#undo = [
      afterApply(CatalogueMachine.prototype, (machine, frame) => {
        const applied = this.#applied(machine, frame)
        if (applied !== undefined) this.#noteCatalogue(machine, applied)
      }),
      afterApply(PartitionMachine.prototype, (machine, frame, result) => {
        const applied = this.#applied(machine, frame)
        if (applied !== undefined) this.#notePartition(machine, frame, result, applied)
      }),
    ]
  }

  /** The catalogue of a restored cluster continues at the index of its backup. */
  restored(catalogueIndex: number): void {
    this.#catalogueIndexes.set(this.#recorder.history, catalogueIndex)
  }

  /** Notes the running replicas that have applied the same entries, and have different states. */
  compareStates(): void {
    const running = [...this.#machines].filter(([, process]) => !process.hasEnded)
    for (const [position, replicas] of Map.groupBy(
      running,
      ([{ group, applied }]) => `Raft group ${group} at index ${applied.index}`,
    )) {
      const hashes = replicas.map(([machine, process]) => [nodeOf(process.host), machine.stateHash()])
      if (new Set(hashes.map(([, hash]) => hash)).size > 1)
        this.#recorder.history.divergences.push(
          `the states of ${position} differ: ${hashes.map(([node, hash]) => `${hash} on node ${node}`).join(', ')}`,
        )
    }
  }

  [Symbol.dispose](): void {
    for (const undo of this.#undo) undo()
  }

  #applied(machine: CheckpointedMachine, { header }: Frame): Applied | undefined {
    const process = currentProcess()
    const node = process && nodeOf(process.host)
    if (node === undefined) return undefined
    this.#machines.set(machine, process!)
    return { index: header.index, appliedMs: this.#recorder.nowMs, node }
  }

  #noteCatalogue({ state }: CatalogueMachine, applied: Applied): void {
    const { history } = this.#recorder
    if (applied.index <= (this.#catalogueIndexes.get(history) ?? 0)) return
    this.#catalogueIndexes.set(history, applied.index)
    for (const [name, planned] of Object.entries(this.#topics)) {
      const info = state.topic(name)?.info
      const known = this.#recorder.topic(name)
      if (known !== undefined && info === undefined) known.deleted = applied
      if (info === undefined) continue
      const { keep, tombstoneRetentionMs = DAY_MS } = info.config
      const limits = {
        isCompacted: keep === 'latest',
        // Only a limit that the caller has chosen excuses a removal, whatever the catalogue says.
        retentionMs: planned.retentionMs ?? Number.POSITIVE_INFINITY,
        tombstoneRetentionMs,
      }
      const topic: TopicLog = known ?? {
        name,
        created: applied,
        deleted: undefined,
        ...limits,
        groups: new Map(),
        partitions: [],
      }
      if (known === undefined) history.topics.push(topic)
      for (const { partition, group } of info.partitions.slice(topic.partitions.length))
        topic.partitions.push({
          partition,
          raftGroup: group,
          records: [],
          starts: [],
          handOuts: new Map(),
          parkings: [],
        })
      // A restore may have removed a group.
      topic.groups.clear()
      for (const {
        id,
        name: group,
        order,
        keyConcurrency = 0,
        attemptsMax,
        deathsMax,
        deadLetters,
        passParked,
      } of state.consumers.ofTopic(info.id)) {
        topic.groups.set(group, { order, keyConcurrency, attemptsMax, deathsMax, deadLetters, passParked })
        this.#groupNames.set(id, group)
      }
    }
    for (const { group, partition } of state.topic(LETTERS)?.info.partitions ?? [])
      this.#letterLogs.set(group, partition)
  }

  #notePartition(machine: PartitionMachine, frame: Frame, result: unknown, applied: Applied): void {
    const { accepting } = machine
    const { kind, group, baseOffset, recordCount } = frame.header
    if (kind === FrameKind.records && this.#letterLogs.has(group)) this.#noteLetters(frame, applied)
    const log = this.#recorder.history.topics
      .flatMap(({ partitions }) => partitions)
      .find(({ raftGroup }) => raftGroup === group)
    if (log === undefined) return
    if (kind === FrameKind.records) this.#noteRecords(log, frame, applied)
    else this.#noteParkings(log, machine, frame, kind === FrameKind.cursor ? (result as AppliedChange[]) : [], applied)
    if (accepting)
      for (const record of log.records.slice(baseOffset, baseOffset + recordCount)) record.leader = applied.node
    if (kind === FrameKind.logStart) {
      const offset = decodeLogStart(framePayload(frame))!
      if (offset > (log.starts.at(-1)?.offset ?? 0)) log.starts.push({ ...applied, offset })
    }
    if (kind === FrameKind.cursor)
      for (const { fence, records } of (result as readonly AppliedChange[]).flatMap(({ effect }) => effect.started))
        if (!log.handOuts.has(fence))
          log.handOuts.set(fence, {
            ...applied,
            proposedMs: frame.header.timestamp - START_MS,
            offsets: records.offsets(),
          })
  }

  #noteLetters(frame: Frame, applied: Applied): void {
    const { letters } = this.#recorder.history
    const { group: raftGroup, index } = frame.header
    if (letters.some(letter => letter.raftGroup === raftGroup && letter.index === index)) return
    letters.push(...recordsIn(frame, this.#letterLogs.get(raftGroup)!, applied).map(one => ({ ...one, raftGroup })))
  }

  #noteParkings(
    log: PartitionLog,
    { consumers, logStartOffset }: PartitionMachine,
    { header }: Frame,
    changes: readonly AppliedChange[],
    applied: Applied,
  ): void {
    const noted = log.parkings.flatMap(({ index, ended }) => ended?.index ?? index)
    if (applied.index <= (this.#parkingIndexes.get(log) ?? Math.max(0, ...noted))) return
    this.#parkingIndexes.set(log, applied.index)
    for (const { change, effect } of changes)
      for (const { offsets } of effect.ended.filter(({ outcome }) => outcome === 'parked'))
        for (const offset of offsets.filter(each => each >= logStartOffset)) {
          const group = this.#groupNames.get(change.group)!
          log.parkings.push({ ...applied, group, offset, time: header.timestamp, ended: undefined })
        }
    for (const parking of log.parkings.filter(({ ended }) => ended === undefined)) {
      const state = consumers.get(consumers.ids().find(id => this.#groupNames.get(id) === parking.group) ?? 0)
      const listed = state?.listed.get(parking.offset)
      if (listed !== undefined && listed.dueMs === undefined) continue
      const isSkipped = changes.some(
        ({ change: { group, seek = 0 } }) => this.#groupNames.get(group) === parking.group && seek > parking.offset,
      )
      parking.ended = { ...applied, isDropped: state?.outcomeOf(parking.offset) === 'dropped', isSkipped }
    }
  }

  #noteRecords(log: PartitionLog, frame: Frame, applied: Applied): void {
    const { baseOffset, timestamp } = frame.header
    const first = log.records[baseOffset]
    if (first?.index === applied.index && first.timestamp === timestamp) return
    if (baseOffset === log.records.length) return void log.records.push(...recordsIn(frame, log.partition, applied))
    const before =
      first === undefined ? 'no node has applied the offsets before' : `node ${first.node} had another record there`
    this.#recorder.history.divergences.push(
      `node ${applied.node} applies offset ${baseOffset} of Raft group ${log.raftGroup}, and ${before}`,
    )
  }
}

function recordsIn(frame: Frame, partition: number, applied: Applied): StoredRecord[] {
  const { set, count, first } = new FrameRecords(frame)
  return Array.from({ length: count }, (_, i) => {
    const [value, headers] = [textOf(set.value(i)), headersOf(set.headers(i))]
    return {
      ...applied,
      partition,
      offset: first + i,
      name: nameIn(value, headers),
      key: textOf(set.key(i)),
      value,
      headers,
      timestamp: frame.header.timestamp,
      id: set.id(i) ?? null,
      flow: set.partOf(i)?.id ?? null,
      scheduledFor: set.scheduledFor(i) ?? null,
      isErasure: isErasure(frame.header),
    }
  })
}
