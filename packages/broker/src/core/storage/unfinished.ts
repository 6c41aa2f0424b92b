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
const GOING_BACK = 'going back to an older version'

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
  if (text !== undefined && (parseMarker(text)?.featureLevel ?? 0) >= featureLevel) return
  const advice = `its data has feature level ${featureLevel}: install a version of Millrace that knows it`
  const mark: LevelMark = { what: GOING_BACK, advice, featureLevel }
  await writeDurably(dataDir, UNFINISHED_FILE, `${JSON.stringify(mark)}\n`)
}

/** The feature level that the data folder is marked with, or 1. */
export async function markedFeatureLevel(dataDir: string): Promise<number> {
  return (await readMarker(dataDir))?.featureLevel ?? 1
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

type Marker = UnfinishedWork & Partial<LevelMark>

/**
 * @param except the offline operation that may resume in the folder
 * @throws StartError FOLDER_EMPTY if another operation is unfinished; VERSION_TOO_OLD, STORAGE_DAMAGED
 */
export async function checkFinished(dataDir: string, except?: string): Promise<void> {
  const marker = await readMarker(dataDir)
  if (marker === undefined) return
  const { what, advice, featureLevel } = marker
  if (what === except) return
  if (featureLevel !== undefined) {
    if (featureLevel <= FEATURE_LEVEL) return
    throw new StartError('VERSION_TOO_OLD', `data folder ${dataDir}: ${advice}; this one knows ${FEATURE_LEVEL}`)
  }
  throw new StartError('FOLDER_EMPTY', `data folder ${dataDir}: ${what} was interrupted there; ${advice}`)
}

/**
 * @returns undefined if the folder has no marker
 * @throws StartError STORAGE_DAMAGED
 */
async function readMarker(dataDir: string): Promise<Marker | undefined> {
  const path = join(dataDir, UNFINISHED_FILE)
  const text = await readIfExists(path)
  if (text === undefined) return undefined
  const marker = parseMarker(text)
  if (marker !== undefined) return marker
  const remedy = 'If a node has last run in this folder, delete the file, and start the same version again'
  throw new StartError('STORAGE_DAMAGED', `${path} is damaged. It holds the feature level, and no records. ${remedy}`)
}

/**
 * The file is replaced atomically, so no interruption explains invalid content. It has no checksum, but a level mark
 * states its level twice.
 *
 * @returns undefined if the text is damaged
 */
function parseMarker(text: string): Marker | undefined {
  let parsed: unknown
  try {
    parsed = JSON.parse(text)
  } catch {
    return undefined
  }
  const { what, advice, featureLevel }: Partial<Record<keyof LevelMark, unknown>> = parsed ?? {}
  if (typeof what !== 'string' || typeof advice !== 'string') return undefined
  if (featureLevel === undefined) return what === GOING_BACK ? undefined : { what, advice }
  const isConsistent = typeof featureLevel === 'number' && advice.includes(`level ${featureLevel}:`)
  return isConsistent ? { what, advice, featureLevel } : undefined
}
