/** Options that make records jobs of a flow, or its last record. */
import {
  type AfterCondition,
  CONDITIONS_FORM,
  FLOW_NAME_FORM,
  parseConditions,
  parseFlowName,
} from '@millrace/broker/text'
import type { FlowName } from '@millrace/record'
import { Option } from 'commander'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'

/** @param what the noun that the help text uses for the flow's jobs */
export function partOfOption(what: 'records' | 'results'): Option {
  return new Option(
    '--part-of <TOPIC/ID>',
    `the ${what} are jobs of the flow whose last record has this topic and id, such as reports/import-7`,
  ).argParser(parsePartOf)
}

export function afterOption(): Option {
  return new Option(
    '--after <TOPIC/GROUP:JOBS>',
    'schedule the last record of the flow --id, released when the group has ended its jobs: rows/import:jobs=500 waits for 500 and all that they add, rows/import:done=500 or rows/import:500 for any 500; without TOPIC/, in any topic; repeat it to wait for several groups',
  ).argParser(parseAfter)
}

export function onParkedOption(): Option {
  return new Option(
    '--on-parked <RULE>',
    'with --after: wait for a parked job, or count it as failed (default: wait)',
  ).choices(['wait', 'count'])
}

function parsePartOf(text: string): FlowName {
  const flow = parseFlowName(text)
  if (flow === undefined) throw new CliError(`--part-of: "${text}" is not ${FLOW_NAME_FORM}`, EXIT.usage)
  return flow
}

function parseAfter(text: string, earlier: readonly AfterCondition[] = []): readonly AfterCondition[] {
  const conditions = parseConditions(text)
  if (conditions === undefined) throw new CliError(`--after: "${text}" is not ${CONDITIONS_FORM}`, EXIT.usage)
  return [...earlier, ...conditions]
}
