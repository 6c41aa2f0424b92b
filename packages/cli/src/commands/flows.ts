/** `millrace flows`: lists, describes, cancels and finishes flows. */
import type { Client, ConsumerGroup, EndedFlow, Flow, FlowName, FlowState } from '@millrace/client'
import { FLOW_STATES } from '@millrace/proto/plain-flow'
import { MillraceError } from '@millrace/record'
import { Command, Option } from 'commander'
import { describeTopic } from '../cluster/topic-api.ts'
import { clusterCommand, clusterOf, type JsonFlags } from '../options/common-options.ts'
import { flowLines, flowListLines, type GroupsByTopic, openJobLines } from '../reports/flow-report.ts'
import { CliError } from '../terminal/cli-error.ts'
import { printable } from '../terminal/printable.ts'
import type { Terminal } from '../terminal/terminal.ts'

interface ListFlags extends JsonFlags {
  readonly prefix?: string
  readonly state?: FlowState
}

interface CancelFlags extends JsonFlags {
  readonly jobs?: boolean
}

export function flowsCommand(terminal: Terminal): Command {
  return new Command('flows')
    .description('list, describe, cancel and finish flows')
    .addCommand(
      clusterCommand('list', 'list the flows whose last record is for this topic, in the order of their ids')
        .argument('<TOPIC>')
        .option('--prefix <TEXT>', 'only ids with this prefix')
        .addOption(
          new Option('--state <STATE>', 'only flows in this state (default: all)').choices(Object.keys(FLOW_STATES)),
        )
        .action((topic: string, flags: ListFlags) => list(terminal, topic, flags)),
    )
    .addCommand(
      flowCommand('describe', 'show the progress of a flow, and the jobs that it waits for').action(
        async (topic: string, id: string, flags: JsonFlags) => {
          const lines = await onFlow(flags, { topic, id }, async (client, name) => {
            const flow = await client.flows.get(name)
            if (flow === undefined) return undefined
            return flags.json === true ? [JSON.stringify(flow)] : flowLines(flow, await groupsOfOpenJobs(client, flow))
          })
          for (const line of lines) terminal.print(line)
        },
      ),
    )
    .addCommand(
      flowCommand('cancel', 'cancel a flow, and discard its last record')
        .option('--jobs', 'also cancel the jobs that have not ended')
        .action(async (topic: string, id: string, flags: CancelFlags) => {
          const { jobs = false } = flags
          const flow = await onFlow(flags, { topic, id }, ({ flows }, name) => flows.cancel(name, { jobs }))
          const effect = `its last record is discarded, and its jobs ${jobs ? 'are cancelled' : 'continue'}`
          if (!jobs || flow.hasEndedNow || flags.json === true) reportEnd(terminal, flags, flow, 'cancelled', effect)
          else reportLateCancel(terminal, flow)
        }),
    )
    .addCommand(
      flowCommand('finish', 'release the last record now, without waiting for the jobs').action(
        async (topic: string, id: string, flags: JsonFlags) => {
          const flow = await onFlow(flags, { topic, id }, ({ flows }, name) => flows.finish(name))
          reportEnd(terminal, flags, flow, 'finished', 'its last record is released now')
        },
      ),
    )
}

function flowCommand(name: string, description: string): Command {
  return clusterCommand(name, description)
    .argument('<TOPIC>', 'topic of the last record')
    .argument('<ID>', 'id of the last record')
}

async function list(terminal: Terminal, topic: string, flags: ListFlags): Promise<void> {
  const { prefix, state } = flags
  const found: Flow[] = []
  await withClient(flags, topic, async ({ flows }) => {
    for await (const flow of flows.list(topic, { prefix, state })) found.push(flow)
  })
  const isFiltered = prefix !== undefined || state !== undefined
  if (flags.json === true) terminal.print(JSON.stringify(found))
  else if (found.length === 0) terminal.note(`${topic} has no ${isFiltered ? 'such ' : ''}flow`)
  else for (const line of flowListLines(found)) terminal.print(line)
}

/** Lists the consumer groups of each topic with open jobs. Skips topics that are deleted or hidden from the caller. */
async function groupsOfOpenJobs({ groups }: Client, { after }: Flow): Promise<GroupsByTopic> {
  const found = new Map<string, readonly ConsumerGroup[]>()
  for (const topic of new Set(after.flatMap(({ open }) => open.map(jobs => jobs.topic)))) {
    try {
      found.set(topic, await groups.list(topic))
    } catch (error) {
      if (!(error instanceof MillraceError && ['PERMISSION_DENIED', 'UNKNOWN_TOPIC'].includes(error.code))) throw error
    }
  }
  return found
}

/** @throws CliError if the flow had already ended in a state other than `wanted` */
function reportEnd(terminal: Terminal, { json }: JsonFlags, flow: EndedFlow, wanted: FlowState, effect: string): void {
  const name = printable(flow.id)
  if (json === true) terminal.print(JSON.stringify(flow))
  if (flow.state !== wanted) throw new CliError(`flow ${name} was ${flow.state} before, and stays so`)
  if (json === true) return
  terminal.note(
    flow.hasEndedNow ? `flow ${name} is ${wanted}: ${effect}` : `flow ${name} was ${wanted} before, and stays as it is`,
  )
  for (const line of openJobLines(flow)) terminal.note(line)
}

/** @throws CliError if the flow has released its last record */
function reportLateCancel(terminal: Terminal, { id, state, after }: EndedFlow): void {
  const name = printable(id)
  const wasEarly = after.some(({ ended, needed }) => ended < needed)
  if (state === 'cancelled') terminal.note(`flow ${name} was cancelled before, and its jobs are cancelled`)
  else throw new CliError(`flow ${name} was ${state} before, and stays so${wasEarly ? '; its jobs are cancelled' : ''}`)
}

/** @throws CliError if the flow is unknown */
async function onFlow<T>(
  flags: JsonFlags,
  name: FlowName,
  run: (client: Client, name: FlowName) => Promise<T | undefined>,
): Promise<T> {
  const flow = await withClient(flags, name.topic, client => run(client, name))
  if (flow !== undefined) return flow
  throw new CliError(`${name.topic} has no flow ${printable(name.id)}; an ended flow is forgotten after a day`)
}

async function withClient<T>(flags: JsonFlags, topic: string, run: (client: Client) => Promise<T>): Promise<T> {
  const cluster = clusterOf(flags)
  // Fail fast if the cluster is down; the SDK would wait for it.
  await describeTopic(cluster, topic)
  const { connect } = await import('@millrace/client')
  await using client = connect(cluster.urls, cluster.clientOptions)
  return await run(client)
}
