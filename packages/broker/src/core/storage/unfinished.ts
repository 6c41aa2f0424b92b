/**
 * A marker file that blocks a node from starting in a data folder, either because a restore or quorum recovery is
 * unfinished, or because the data's feature level is too high for the software. Millrace's first release reads every
 * marker as unfinished work, so it refuses the folder in both cases too.
 */
import { unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { nodeDisk } from '@millrace/log-store'
import { FEATURE_LEVEL } from '@millrace/record'
import { isMissing, readIfExists, writeDurably } from '../../base/support/durable-file.ts'
import { StartError } from '../../base/support/start-error.ts'

const UNFINISHED_FILE = 'unfinished'

/** An unfinished offline operation, such as a restore, and the remedy if it was interrupted. */
export interface UnfinishedWork {
  /** Name of the operation for error messages, such as `a restore`. */
  readonly what: string
  /** Advice to the operator if the operation was interrupted, such as `empty the folder, and restore again`. */
  readonly advice: string
}

/** Durably marks the folder as having an unfinished offline operation. */
export async function beginWork(dataDir: string, work: UnfinishedWork): Promise<void> {
  await writeDurably(dataDir, UNFINISHED_FILE, `${JSON.stringify(work)}\n`)
}

/**
 * Records that the data folder requires software with at least this feature level. Durable when it resolves. The
 * recorded level never decreases, since a node that replays its catalogue passes earlier levels again. Calls for one
 * folder must not overlap.
 */
export async function markFeatureLevel(dataDir: string, featureLevel: number): Promise<void> {
  const text = await readIfExists(join(dataDir, UNFINISHED_FILE))
  if (text !== undefined && (workOf(text).featureLevel ?? 0) >= featureLevel) return
  const advice = `its data has feature level ${featureLevel}: install a version of Millrace that knows it`
  const mark: LevelMark = { what: 'going back to an older version', advice, featureLevel }
  await writeDurably(dataDir, UNFINISHED_FILE, `${JSON.stringify(mark)}\n`)
}

/** The feature level that the data folder is marked with, or 1. */
export async function markedFeatureLevel(dataDir: string): Promise<number> {
  const text = await readIfExists(join(dataDir, UNFINISHED_FILE))
  return (text === undefined ? undefined : workOf(text).featureLevel) ?? 1
}

/** Durably removes the marker of an unfinished offline operation, if any, so that nodes may run in the folder again. */
export async function endWork(dataDir: string): Promise<void> {
  try {
    await unlink(join(dataDir, UNFINISHED_FILE))
  } catch (error) {
    if (!isMissing(error)) throw error
  }
  await nodeDisk.syncFolder(dataDir)
}

interface LevelMark extends UnfinishedWork {
  readonly featureLevel: number
}

/**
 * @param except the offline operation that may resume in the folder
 * @throws StartError FOLDER_EMPTY if another operation is unfinished; VERSION_TOO_OLD
 */
export async function checkFinished(dataDir: string, except?: string): Promise<void> {
  const text = await readIfExists(join(dataDir, UNFINISHED_FILE))
  if (text === undefined) return
  const { what, advice, featureLevel } = workOf(text)
  if (what === except) return
  if (featureLevel !== undefined) {
    if (featureLevel <= FEATURE_LEVEL) return
    throw new StartError('VERSION_TOO_OLD', `data folder ${dataDir}: ${advice}; this one knows ${FEATURE_LEVEL}`)
  }
  throw new StartError('FOLDER_EMPTY', `data folder ${dataDir}: ${what} was interrupted there; ${advice}`)
}

/** Parses the file that marks a data folder as unfinished. An unparsable one also blocks startup. */
function workOf(text: string): UnfinishedWork & Partial<LevelMark> {
  try {
    const { what, advice, ...rest } = JSON.parse(text) as Partial<LevelMark>
    if (what !== undefined && advice !== undefined) return { what, advice, ...rest }
  } catch {
    // A marker file with invalid JSON, like one with missing fields, is reported as an interrupted restore or recovery.
  }
  return { what: 'a restore or a recovery', advice: 'run it again, or use another folder' }
}
