/**
 * Verifies the records of the journal. The verification of each Raft group reports the entries that damage has cost.
 */
import { JOURNAL_FOLDER } from '../files/journal-record.ts'
import type { Mark } from '../files/mark-file.ts'
import { StoredJournal } from '../journal/stored-journal.ts'
import { DAMAGED_LAST_WRITE, doubtsLastWrite, type VerifyContext } from './verify-context.ts'

export async function verifyJournal(
  { disk, logDir, findings }: VerifyContext,
  mark: Mark | null,
): Promise<StoredJournal> {
  const journal = await StoredJournal.read(disk, logDir, mark)
  for (const path of journal.paths) findings.note(path, 'the next start moves its entries to the segments')
  for (const { path, position } of journal.damage)
    findings.damaged(path, position, 'a record of the journal is unreadable')
  if (journal.isLastRecordDamaged && doubtsLastWrite(mark))
    findings.damaged(`${logDir}/${JOURNAL_FOLDER}`, 0, DAMAGED_LAST_WRITE)
  if (journal.unattributedLoss > 0)
    findings.damaged(
      `${logDir}/${JOURNAL_FOLDER}`,
      0,
      'records of unknown groups are lost, so the end of every log is uncertain',
    )
  return journal
}
