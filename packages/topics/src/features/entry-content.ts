/** Classifies the entries of a partition, which decides whether a nearly full disk accepts them. */

import { decodePartitionCommand, type PartitionCommand, type ResultsCommand } from '@millrace/proto'
import type { EntryContent } from '@millrace/raft-node'
import { type FrameBody, FrameKind } from '@millrace/record'
import { hasErasureMark } from '../partition/frame-marks.ts'
import { onlyEndsStreams } from './streams/control-records.ts'

/**
 * Classifies each frame kind, except commands, for admission on a full disk. The type forces an entry for every new
 * kind.
 */
const KINDS: Readonly<Record<Exclude<FrameKind, typeof FrameKind.command>, EntryContent>> = {
  [FrameKind.noop]: 'control',
  [FrameKind.configuration]: 'control',
  [FrameKind.records]: 'data',
  [FrameKind.logStart]: 'control',
  [FrameKind.lostRange]: 'control',
  // Consumers must be able to drain a full disk. The leader accepts no results meanwhile.
  [FrameKind.cursor]: 'control',
  [FrameKind.purge]: 'control',
  [FrameKind.filler]: 'control',
  [FrameKind.resume]: 'control',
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
  receiveFlows: 'data',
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
  // Accept an erasure even on a full disk: it has a deadline, and frees space.
  if (hasErasureMark(entry)) return 'control'
  // Accept records that close or delete a stream even on a full disk, so that its readers and writer learn of the end.
  // A stream has at most two of them.
  if (kind === FrameKind.records && onlyEndsStreams(payload)) return 'control'
  if (kind !== FrameKind.command) return KINDS[kind]
  const command = commandIn(payload)
  if (command?.case !== 'results') return command?.case === undefined ? 'control' : COMMANDS[command.case]
  const inner = command.value.command.case
  return inner === undefined ? 'control' : RESULTS[inner]
}

/** @returns undefined if the command needs a newer version; applying the entry reports that */
export function commandIn(payload: Uint8Array): PartitionCommand['command'] | undefined {
  try {
    return decodePartitionCommand(payload).command
  } catch {
    return undefined
  }
}
