/** Compares measured costs with recorded ones. */

/** The costs of one record, summed over the nodes and the SDK. */
export interface Costs {
  readonly bytes: number
  readonly promises: number
  readonly systemCalls: number
}

const DEVIATION_MAX = 0.1
const ADVICE = 'if that is intended, run `pnpm costs --record`'

/** One line for each count that differs by more than a tenth. A gain counts too, or it would hide a later loss. */
export function deviations(measured: Costs, recorded: Costs | undefined): string[] {
  if (recorded === undefined) return [`this workload has no recorded costs; ${ADVICE}`]
  return (['bytes', 'promises', 'systemCalls'] as const)
    .filter(count => !(Math.abs(measured[count] - recorded[count]) <= DEVIATION_MAX * recorded[count]))
    .map(count => `${count}: ${measured[count]} instead of ${recorded[count]}; ${ADVICE}`)
}
