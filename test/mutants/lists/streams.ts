/** Defects in how the leader decides and reads streams. */
import type { Mutant } from './mutant.ts'

const LEADER = 'topics/features/streams/stream-leader.ts'
const DECISION = 'topics/features/streams/stream-decision.ts'
const HISTORY = 'topics/features/streams/stream-history.ts'
const PARTITION = 'topics/features/streams/partition-streams.ts'
const WATCH = 'topics/features/streams/lease-watch.ts'

const simulation = 'streams'

export const STREAMS: readonly Mutant[] = [
  {
    name: 'old-writer-in-a-new-stream',
    description: 'a step goes to whichever stream has the name',
    simulation,
    edits: [{ file: DECISION, from: '(step.streamId ?? state.id) !== state.id', to: 'false' }],
  },
  {
    name: 'renewal-without-effect',
    description: 'a lease ends although it is renewed',
    simulation,
    edits: [{ file: WATCH, from: 'watched.renewedMs = this.#nowMs', to: '' }],
  },
  {
    name: 'new-leader-forgets-leases',
    description: 'a new leader watches only the leases that it is asked for',
    simulation,
    edits: [{ file: WATCH, from: 'of options.leases())', to: 'of [])' }],
  },
  {
    name: 'stream-answer-without-confirmation',
    description: 'a leader that was replaced answers from its memory',
    simulation,
    edits: [{ file: LEADER, from: '[this.#log.confirm(), this.#inFlight]', to: '[this.#inFlight]' }],
  },
  {
    name: 'stream-answer-before-the-commit',
    description: 'a read or a repeat is answered from records that are still in flight',
    simulation,
    edits: [{ file: LEADER, from: '[this.#log.confirm(), this.#inFlight]', to: '[this.#log.confirm()]' }],
  },
  {
    name: 'refused-entry-changes-streams',
    description: 'the leader keeps the state of an entry that was not accepted',
    simulation,
    edits: [
      {
        file: LEADER,
        from: 'this.#refused(steps, problem.error, nowMs)\n      return',
        to: 'for (const { pending } of steps) this.#fail(pending, problem.error)',
      },
    ],
  },
  {
    name: 'steps-of-a-turn-do-not-see-each-other',
    description: 'two steps of one stream in one entry are decided on the same state',
    simulation,
    edits: [{ file: LEADER, from: 'newest.get(pending.known) ?? pending.known', to: 'pending.known' }],
  },
  {
    name: 'streams-are-remembered-from-an-earlier-term',
    description: 'a replica that leads again decides on what it knew before',
    simulation,
    edits: [
      {
        file: PARTITION,
        from: 'this.#leader?.term === term && !this.#leader.isOver',
        to: 'this.#leader?.isOver === false',
      },
      { file: PARTITION, from: 'leaderChanged(): void {', to: 'leaderChanged(): void {\nif (true) return' },
      { file: 'topics/features/streams/replica-streams.ts', from: 'replica.term === term', to: 'true' },
    ],
  },
  {
    name: 'removed-stream-is-remembered',
    description: 'the leader goes on with a stream whose records retention has removed, and another one would not',
    simulation,
    edits: [{ file: LEADER, from: ' || stream.newest < logStartOffset', to: '' }],
  },
  {
    name: 'earlier-producers-are-not-read',
    description: 'a new leader knows only the producer of the last append',
    simulation,
    edits: [{ file: HISTORY, from: 'at = note.earlierProducers', to: 'at = undefined' }],
  },
  {
    name: 'ordinary-record-hides-a-stream',
    description: 'a new leader does not find a stream whose key has a later record without a state',
    simulation,
    edits: [
      { file: 'topics/features/keys/partition-keys.ts', from: 'isSkipped ? set.records.first', to: 'isSkipped ? 0' },
    ],
  },
  {
    name: 'read-passes-over-removed-records',
    description: 'a reader is not told that retention has removed the records behind its offset',
    simulation,
    edits: [{ file: HISTORY, from: 'if (note.previous !== last) {', to: 'if (false) {' }],
  },
  {
    name: 'fork-of-a-later-stream',
    description: 'a fork is noted by a new stream that has the name of its source',
    simulation,
    edits: [{ file: DECISION, from: 'if (step.id !== state.id) return', to: 'if (false) return' }],
  },
  {
    name: 'fork-inherits-later-records',
    description: 'a fork reads what its source has got since',
    simulation,
    edits: [
      {
        file: 'topics/features/streams/partition-streams.ts',
        from: 'readChunks(partition, name, step)',
        to: 'readChunks(partition, name, { ...step, end: partition.highWatermark() - 1 })',
      },
    ],
  },
  {
    name: 'closing-comes-before-the-producer',
    description: 'a repeat of a stored append is refused because the stream is closed',
    simulation,
    edits: [
      {
        file: DECISION,
        from: "if (verdict?.type === 'repeated')",
        to: "if (verdict?.type === 'repeated' && !state.isClosed)",
      },
    ],
  },
  {
    name: 'uses-are-not-written-down',
    description: 'a new leader lets a stream expire that was read all the time',
    simulation,
    edits: [{ file: DECISION, from: 'if (isDue) write(', to: 'if (false) write(' }],
  },
  {
    name: 'later-uses-are-not-assumed',
    description: 'a new leader counts the time to live from the last record',
    simulation,
    edits: [{ file: LEADER, from: 'stream.updateTimeMs + useGraceMs(stream.state)', to: 'stream.updateTimeMs' }],
  },
]
