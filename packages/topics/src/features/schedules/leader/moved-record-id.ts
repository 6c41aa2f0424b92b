/**
 * The record id under which a scheduled record is forwarded to another partition. It is the same for every attempt, so
 * the record is stored there once.
 */

/**
 * @param group the Raft group in which the record was scheduled
 * @param number its row in that group's schedule table
 */
export function movedRecordId(group: number, number: number): string {
  return `moved ${group} ${number}`
}

const ID = /^moved (\d+) (\d+)$/

/** Parses the record id of a scheduled record that was forwarded from another partition. Undefined for any other id. */
export function parseMovedRecordId(id: string): { readonly group: number; readonly number: number } | undefined {
  const [, group, number] = ID.exec(id) ?? []
  return number === undefined ? undefined : { group: Number(group), number: Number(number) }
}
