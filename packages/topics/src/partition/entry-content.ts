/** What the entries of a partition bring to a disk that is nearly full. */
import { decodePartitionCommand, type PartitionCommand } from '@millrace/proto'
import type { EntryContent } from '@millrace/raft-node'
import { type FrameBody, FrameKind } from '@millrace/record'

/** Without commands. The compiler asks for each new kind. */
const KINDS: Readonly<Record<Exclude<FrameKind, typeof FrameKind.command>, EntryContent>> = {
  [FrameKind.noop]: 'control',
  [FrameKind.configuration]: 'control',
  [FrameKind.records]: 'data',
  [FrameKind.logStart]: 'control',
  [FrameKind.lostRange]: 'control',
  // Nothing is handed out while the disk is nearly full.
  [FrameKind.cursor]: 'control',
}

const COMMANDS: Readonly<Record<NonNullable<PartitionCommand['command']['case']>, EntryContent>> = {
  schedule: 'data',
  copy: 'copies',
  pages: 'copies',
  cancel: 'control',
  next: 'control',
  leave: 'control',
  left: 'control',
  results: 'control',
}

export function contentOf({ kind, payload }: Pick<FrameBody, 'kind' | 'payload'>): EntryContent {
  if (kind !== FrameKind.command) return KINDS[kind]
  const command = commandIn(payload)
  return command === undefined ? 'control' : COMMANDS[command]
}

/** @returns undefined also for what needs newer software: that is said when the entry is applied */
function commandIn(payload: Uint8Array): PartitionCommand['command']['case'] {
  try {
    return decodePartitionCommand(payload).command.case
  } catch {
    return undefined
  }
}
