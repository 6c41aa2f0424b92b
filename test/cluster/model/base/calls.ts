/** Calls as data. A plan lists them, a driver for each way turns them into requests, and the model judges their answers. */

/** The first id of the calls that follow the last fault. The ids of drawn calls and faults are lower. */
export const FIRST_AUDIT_ID = 10_001

export type Way = 'sdk' | 'http' | 'kafka'

export type Header = readonly [name: string, value: string]

export interface DrawnRecord {
  /** Unique in a run: the id of the call, a dot, and the record's index in it. */
  readonly name: string
  readonly key: string | null
  /** The length of the value, which repeats the name. Null for a tombstone, whose first header has the name. */
  readonly bytes: number | null
  readonly headers: readonly Header[]
  readonly id?: string | undefined
  /** The id of the flow that the record is a job of. */
  readonly flow?: string | undefined
}

/** The number of records between an offset and the end of its partition, or of its key, when the call begins. */
export interface Back {
  readonly back: number
}

/** The way in which a handler ends. `return` and `throw` leave the settlement to the SDK. */
export type Ending = 'return' | 'throw' | 'ack' | 'nack' | 'park' | 'release' | 'pauseKey'

interface InTopic {
  readonly topic: string
}

interface InPartition extends InTopic {
  readonly partition: number
}

interface InGroup extends InTopic {
  readonly group: string
}

/** The arguments of each operation. A plan has offsets as {@link Back}, so that dropping a call leaves the others valid. */
export interface Operations<Offset> {
  append: InTopic & {
    readonly records: readonly DrawnRecord[]
    readonly partition?: number | undefined
    /** −1 expects that the key has no record. */
    readonly keyOffset?: Offset | undefined
    readonly partitionOffset?: Offset | undefined
    /** Whether an idempotent Kafka producer sends its batch again after a success. */
    readonly isSentTwice?: boolean | undefined
  }
  appendAll: { readonly records: readonly (DrawnRecord & InTopic)[] }
  /** Without `from`, it reads all partitions from their start. */
  read: InTopic & {
    readonly from?: { readonly partition: number; readonly offset: Offset } | undefined
    readonly key?: string | undefined
    /** The read is live, and is aborted after this time. */
    readonly liveMs?: number | undefined
  }
  latest: InTopic & { readonly key: string }
  erase: InTopic & { readonly key: string; readonly now: boolean }
  eraseAll: InTopic & { readonly prefix: string; readonly now: boolean }
  /** Waits until all earlier erasures are purged, and searches the files of the nodes. */
  purge: InTopic
  /** With `times`, the record recurs each second, by a cron expression or an interval. */
  schedule: InTopic & {
    readonly record: DrawnRecord & { readonly id: string }
    readonly delayMs: number
    readonly times?: number | undefined
    readonly isCron?: boolean | undefined
  }
  cancel: InTopic & { readonly id: string; readonly key: string | null }
  /** Runs a worker in a process of its own. Over HTTP, it takes and settles records. */
  work: InGroup & {
    readonly forMs: number
    readonly concurrency: number
    readonly handlerMsMax: number
    /** Each attempt draws one of these. */
    readonly endings: readonly Ending[]
    readonly exit: 'stop' | 'close' | 'kill'
    /** The time limit of handlers, and of the client's close. Handlers ignore both. */
    readonly timeoutMs?: number | undefined
    readonly closeTimeoutMs?: number | undefined
    /** Whether all its handlers are slow, and it exits as soon as one with a key has begun. */
    readonly exitsWhenBusy?: boolean
  }
  cancelJob: InGroup & InPartition & { readonly offset: Offset }
  seek: InGroup & InPartition & { readonly offset: Offset }
  retry: InGroup & { readonly key?: string }
  pauseKey: InGroup & { readonly key: string }
  resumeKey: InGroup & { readonly key: string }
  /** Waits for the newest record of the key, or else for the one at the offset. */
  wait: InGroup & InPartition & { readonly offset: Offset; readonly latestOf?: string | undefined }
  takeBack: InGroup
  openRecords: InGroup
  /** The commit's metadata is the id of the call. */
  commit: InGroup & InPartition & { readonly offset: Offset }
  committed: InGroup & InPartition
  trim: InPartition & { readonly offset: Offset; readonly force: boolean }
  addPartitions: InTopic & { readonly partitions: number }
  deleteTopic: InTopic
  createTopic: InTopic
  closeClient: object
  backup: object
}

export type Op = keyof Operations<unknown>

export type Operation<Offset, O extends Op = Op> = { [Each in O]: { readonly op: Each } & Operations<Offset>[Each] }[O]

/** An operation with its real offsets. */
export type Request<O extends Op = Op> = Operation<number, O>

export interface Call {
  /** Calls and faults share one sequence of ids. */
  readonly id: number
  /** An index of the plan's callers, which have a way and a time limit each. */
  readonly caller: number
  /** The node that is asked first, unless the SDK chooses. */
  readonly node: number
  readonly atMs: number
  /** The id of a call that has to end first. */
  readonly after?: number
  /** The call begins when a process waits at a named pause, after `time` earlier waits. It is left out if none does. */
  readonly during?: { readonly pause: string; readonly time: number }
  /** Whether the call is left out if the one before it has succeeded. */
  readonly isRepeat?: boolean
  readonly abortMs?: number
  /** Whether the call names the key or offset of a job that is running, if there is one, instead of its own. */
  readonly isAimed?: boolean
  readonly operation: Operation<Back>
}

export const NAME_HEADER = 'name'

export function valueIn({ name, bytes }: DrawnRecord): string | null {
  return bytes === null ? null : `<${name}>`.padEnd(bytes, `<${name}>`)
}

/** The names of the values in a text, such as a file. */
export function namesIn(text: string): string[] {
  return Array.from(text.matchAll(/<(\d+\.\d+)>/g), ([, name]) => name!)
}

/** @returns undefined for a record that no call has sent, such as the tombstone of an erasure */
export function nameIn(value: string | null, headers: readonly Header[]): string | undefined {
  return value === null ? headers.find(([name]) => name === NAME_HEADER)?.[1] : /^<(.*?)>/.exec(value)?.[1]
}

/** The name under which calls race with a handler, as they do with a pause of the product. */
export const SLOW_HANDLER = 'a handler takes long'
