/**
 * One import after the other: a flow of three rows, of which each round appends one. The last record is scheduled with the second,
 * and comes once, when all rows have been handled.
 */
import { Deliveries } from '../base/deliveries.ts'
import { type Finding, finding } from '../base/findings.ts'
import type { Feature } from '../base/program.ts'
import { named, readRecords, type StoredRecord } from '../base/records.ts'

const ROWS = [0, 1, 2]

export const flows: Feature = async program => {
  const { stage, ledger } = program
  const rows = await program.createTopic('rows')
  const reports = await program.createTopic('reports')
  const handled = new Deliveries()
  const scheduled: string[] = []

  program.repeat('imports', async number => {
    const [id, row] = [`import-${Math.floor(number / ROWS.length)}`, number % ROWS.length]
    const value = named(`${id}/${row}`)
    await program.append(value.name, () => rows.append({ key: value.name, value, partOf: { topic: 'reports', id } }))
    if (row !== 1) return
    await reports.schedule({ id, key: id, value: named(id), after: { group: 'import', done: ROWS.length } })
    scheduled.push(id)
  })

  program.work(rows, 'import', (row, delivery) => handled.ack(row, delivery))

  function checkFlow(id: string, lastRecords: readonly StoredRecord[]): Finding[] {
    const names = ROWS.map(row => `${id}/${row}`)
    const [last] = lastRecords
    const span = { fromMs: ledger.spanOf(names[0]!).fromMs, toMs: last?.timestamp ?? Date.now() }
    if (last === undefined) {
      const isComplete = names.every(name => ledger.get(name)?.outcome === 'acknowledged')
      return isComplete ? [finding('missing', `the last record of ${id} has not come`, span)] : []
    }
    if (lastRecords.length > 1) return [finding('wrong', `the last record of ${id} came ${lastRecords.length} times`)]
    // A row that retention has removed counts as ended.
    const late = names.filter(
      name => (handled.spanOf(name)?.fromMs ?? Number.POSITIVE_INFINITY) > last.timestamp + stage.skewMs,
    )
    return late.map(name => finding('reordered', `the last record of ${id} came before ${name}`, span))
  }

  return async () => {
    const { records, findings } = await program.compare('rows')
    const lastRecords = Map.groupBy(await readRecords(stage.client, 'reports'), ({ name }) => name)
    const ofFlows = scheduled.flatMap(id => checkFlow(id, lastRecords.get(id) ?? []))
    return [...findings, ...handled.compare(records, ledger), ...ofFlows]
  }
}
