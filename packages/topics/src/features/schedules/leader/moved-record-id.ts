/**
 * The id under which a waiting record is appended to another partition, because that has its key now. It is the same for every
 * attempt, so the record is stored there once.
 */

/** @param group of the partition in which it waited, under `number` */
export function movedRecordId(group: number, number: number): string {
  return `moved ${group} ${number}`
}

const ID = /^moved (\d+) (\d+)$/

/** @returns undefined for other ids */
export function parseMovedRecordId(id: string): { readonly group: number; readonly number: number } | undefined {
  const [, group, number] = ID.exec(id) ?? []
  return number === undefined ? undefined : { group: Number(group), number: Number(number) }
}
