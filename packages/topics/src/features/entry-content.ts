/** What the entries of a partition bring to a disk that is nearly full. */

import { decodePartitionCommand, type PartitionCommand, type ResultsCommand } from '@millrace/proto'
import type { EntryContent } from '@millrace/raft-node'
import { type FrameBody, FrameKind } from '@millrace/record'
import { hasErasureMark } from '../partition/frame-marks.ts'
import { onlyEndsStreams } from './streams/control-records.ts'

/** Without commands. The compiler asks for each new kind. */
const KINDS: Readonly<Record<Exclude<FrameKind, typeof FrameKind.command>, EntryContent>> = {
  [FrameKind.noop]: 'control',
  [FrameKind.configuration]: 'control',
  [FrameKind.records]: 'data',
  [FrameKind.logStart]: 'control',
  [FrameKind.lostRange]: 'control',
  // Workers must be able to empty a full disk. The leader takes no results meanwhile.
  [FrameKind.cursor]: 'control',
  [FrameKind.purge]: 'control',
}

const COMMANDS: Readonly<Record<Exclude<PartitionCommand['command']['case'], undefined | 'results'>, EntryContent>> = {
  schedule: 'data',
  scheduleWithRules: 'data',
  copy: 'copies',
  pages: 'copies',
  cancel: 'control',
  next: 'control',
  skip: 'control',
  leave: 'control',
  left: 'control',
  fold: 'control',
  requestPurge: 'control',
}

const RESULTS: Readonly<Record<NonNullable<ResultsCommand['command']['case']>, EntryContent>> = {
  decide: 'data',
  startFlow: 'data',
  restate: 'copies',
  delivered: 'control',
  forget: 'control',
  endFlows: 'control',
  forgetJobs: 'control',
  countJobs: 'control',
  forgetCounts: 'control',
  closeJobs: 'control',
  bindTopic: 'control',
  forgetTopic: 'control',
  raiseSent: 'control',
  announce: 'data',
}

export function contentOf(entry: FrameBody): EntryContent {
  const { kind, payload } = entry
  // An erasure has a deadline, and frees space.
  if (hasErasureMark(entry)) return 'control'
  // Readers must learn of a dead writer, and a stop must reach a live one. A stream has two such records at most.
  if (kind === FrameKind.records && onlyEndsStreams(payload)) return 'control'
  if (kind !== FrameKind.command) return KINDS[kind]
  const command = commandIn(payload)
  if (command?.case !== 'results') return command?.case === undefined ? 'control' : COMMANDS[command.case]
  const inner = command.value.command.case
  return inner === undefined ? 'control' : RESULTS[inner]
}

/** @returns undefined also for what needs newer software: that is said when the entry is applied */
export function commandIn(payload: Uint8Array): PartitionCommand['command'] | undefined {
  try {
    return decodePartitionCommand(payload).command
  } catch {
    return undefined
  }
}
