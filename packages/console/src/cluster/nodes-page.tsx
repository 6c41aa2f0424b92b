/** The nodes of the cluster, and their maintenance. */
import { buildName } from '@millrace/proto/build-name'
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { call } from '../base/call.ts'
import { count, counted, duration, size } from '../base/quantities.ts'
import { clock, nowMs } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import { Button } from '../parts/button.tsx'
import { FormDialog } from '../parts/dialog.tsx'
import { ACTIONS, Heads } from '../parts/heads.tsx'
import { useHistory } from '../parts/history.ts'
import { missingIn, useCaller } from '../parts/session.tsx'
import { Freshness, Title } from '../parts/sheet.tsx'
import { ProblemText } from './problem-text.tsx'
import { inDays, type NodeRow, problemsOf } from './problems.ts'

const COLUMNS = [
  { title: 'Node' },
  { title: 'Version', isMinor: true },
  { title: 'Up', isNumber: true },
  { title: 'Leads', isNumber: true },
  { title: 'Busy', isNumber: true },
  { title: 'Memory', isNumber: true, isMinor: true },
  { title: 'Free', isNumber: true },
  { title: 'Certificate', isNumber: true, isMinor: true },
  ACTIONS,
]

export function NodesPage(): VNode {
  const caller = useCaller()
  const polled = usePoll(signal => call('ConsoleService', 'describeNodes', {}, signal), 'nodes')
  const needs = missingIn(caller, '', 'administer')
  const [dialog, setDialog] = useState<NodeRow | 'balance' | 'upgrade'>()
  const { data } = polled
  const nodes = data?.nodes ?? []
  const history = useHistory(
    nodes.map(({ node }) => `node/${node}/busy`),
    1,
  )
  const close = (): void => {
    setDialog(undefined)
    polled.reload()
  }
  const backupAgeMs = data?.backupTime === undefined ? undefined : Math.max(0, nowMs() - Number(data.backupTime))
  const backup = backupAgeMs === undefined ? '' : ` Last whole backup: ${duration(backupAgeMs)} ago.`
  const actions = (
    <>
      <Button missing={needs} onClick={() => setDialog('balance')}>
        Balance…
      </Button>
      <Button missing={needs} onClick={() => setDialog('upgrade')}>
        Upgrade…
      </Button>
    </>
  )
  return (
    <>
      <Title actions={actions} state={data !== undefined && `${counted(data.partitions, 'partition')}.${backup}`}>
        Nodes
      </Title>
      <Freshness {...polled} />
      {data !== undefined && (
        <>
          <ul class="troubles plain">
            {problemsOf(data).map(problem => (
              <li key={`${problem.subject?.href} ${problem.text}`} class={problem.isWarning ? 'warn' : 'bad'}>
                <ProblemText problem={problem} />
              </li>
            ))}
          </ul>
          <section class="sheet scroll" aria-label="Nodes">
            <table>
              <Heads columns={COLUMNS} />
              <tbody>
                {nodes.map(row => {
                  const busy = history
                    ?.get(`node/${row.node}/busy`)
                    ?.findLast(({ value }) => !Number.isNaN(value))?.value
                  return <Row key={row.node} row={row} busy={busy} needs={needs} onDrain={() => setDialog(row)} />
                })}
              </tbody>
            </table>
          </section>
        </>
      )}
      {dialog === 'balance' && <BalanceDialog onClose={close} />}
      {dialog === 'upgrade' && <UpgradeDialog onClose={close} />}
      {typeof dialog === 'object' && <DrainDialog row={dialog} onClose={close} />}
    </>
  )
}

interface RowProps {
  readonly row: NodeRow
  readonly busy: number | undefined
  readonly needs: string | undefined
  readonly onDrain: () => void
}

function Row({ row, busy, needs, onDrain }: RowProps): VNode {
  const { node, clientUrl, answers, startTime, leads, replicas, residentBytes, certificateEnd, drained } = row
  const name = (
    <td>
      <b>{node}</b> <span class="soft minor">{clientUrl}</span>
      {drained && <span class="warn"> drained</span>}
    </td>
  )
  const drain = (
    <td class="n">
      <Button missing={needs} label={`${drained ? 'Undrain' : 'Drain'} node ${node}`} onClick={onDrain}>
        {drained ? 'Undo' : 'Drain…'}
      </Button>
    </td>
  )
  if (!answers) {
    return (
      <tr>
        {name}
        <td colSpan={7} class="bad">
          no answer
        </td>
        {drain}
      </tr>
    )
  }
  const endsMs = certificateEnd === undefined ? undefined : Number(certificateEnd) - nowMs()
  return (
    <tr>
      {name}
      <td class="minor">{buildName(row)}</td>
      <td class="n" title={`since ${clock(startTime)}`}>
        {duration(nowMs() - Number(startTime))}
      </td>
      <td class="n">
        {count(leads)} <span class="soft">of {count(replicas)}</span>
      </td>
      <td class={busy !== undefined && busy > 0.9 ? 'n warn' : 'n'}>
        {busy === undefined ? '–' : `${Math.round(busy * 100)} %`}
      </td>
      <td class="n minor">{size(residentBytes)}</td>
      <td class={row.acceptsAppends ? 'n' : 'n bad'}>{row.diskSizeBytes === '0' ? '–' : size(row.diskFreeBytes)}</td>
      <td class={endsMs !== undefined && endsMs < 30 * 86_400_000 ? 'n warn minor' : 'n minor'}>
        {endsMs === undefined ? 'none' : inDays(endsMs)}
      </td>
      {drain}
    </tr>
  )
}

function DrainDialog({
  row: { node, drained },
  onClose,
}: {
  readonly row: NodeRow
  readonly onClose: () => void
}): VNode {
  return (
    <FormDialog
      title={drained ? `Use node ${node} again` : `Drain node ${node}`}
      action={drained ? 'Use it again' : 'Drain'}
      command={['cluster', 'drain-node', node, ...(drained ? ['--undo'] : [])]}
      onSubmit={() => call('ClusterService', 'drainNode', { node, undo: drained })}
      onClose={onClose}
    >
      <p>
        {drained
          ? 'It gets leaderships and replicas again.'
          : 'It hands its leaderships over, and its replicas go to other nodes where there is one for them. Clients notice nothing.'}
      </p>
    </FormDialog>
  )
}

function BalanceDialog({ onClose }: { readonly onClose: () => void }): VNode {
  const polled = usePoll(signal => call('ClusterService', 'balanceCluster', { dryRun: true }, signal), 'balance', 0)
  const moves = polled.data?.moves ?? []
  return (
    <FormDialog
      title="Balance the cluster"
      action="Move them"
      missing={moves.length === 0 ? 'there is nothing to move' : undefined}
      command={['cluster', 'balance']}
      onSubmit={() => call('ClusterService', 'balanceCluster', {})}
      onClose={onClose}
    >
      <Freshness {...polled} />
      {polled.data !== undefined && moves.length === 0 && (
        <p>The replicas are spread evenly already, as far as nodes run and have space.</p>
      )}
      {moves.length > 0 && (
        <ul class="moves">
          {moves.slice(0, 20).map(({ topic, partition, fromNode, toNode }) => (
            <li key={`${topic}/${partition}/${fromNode}`}>
              {topic}/{partition}: from node {fromNode} to node {toNode}
            </li>
          ))}
          {moves.length > 20 && <li>and {count(moves.length - 20)} more</li>}
        </ul>
      )}
    </FormDialog>
  )
}

function UpgradeDialog({ onClose }: { readonly onClose: () => void }): VNode {
  const polled = usePoll(signal => call('ClusterService', 'upgradeCluster', { dryRun: true }, signal), 'upgrade', 0)
  const { featureLevel = 0, nodes = [] }: Partial<NonNullable<typeof polled.data>> = polled.data ?? {}
  // A leader on older software reports only its own level as the target.
  const target = Math.max(polled.data?.target ?? 0, ...nodes.map(({ known }) => known))
  const late = nodes.filter(({ known }) => known < target)
  const isDone = featureLevel === target
  return (
    <FormDialog
      title="Upgrade the cluster"
      action="Upgrade"
      missing={isDone ? 'there is nothing to do' : late.length > 0 ? 'not all nodes are ready' : undefined}
      command={['cluster', 'upgrade']}
      onSubmit={() => call('ClusterService', 'upgradeCluster', {})}
      onClose={onClose}
    >
      <Freshness {...polled} />
      {polled.data !== undefined && (
        <p>
          {isDone
            ? `The cluster uses everything that this version can store (feature level ${target}).`
            : `From feature level ${featureLevel} to ${target}. After that, older versions cannot read the data any more.`}
        </p>
      )}
      {late.length > 0 && !isDone && (
        <ul class="moves">
          {late.map(({ node, known }) => (
            <li key={node}>
              node {node} {known === 0 ? 'has not answered yet' : 'has an older version'}
            </li>
          ))}
        </ul>
      )}
    </FormDialog>
  )
}
