/** The Partitions tab: leaders, replicas and offsets. */

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { call, pathOf, route } from '../base/call.ts'
import { count, counted, named } from '../base/quantities.ts'
import { usePoll } from '../base/use-poll.ts'
import { Button } from '../parts/button.tsx'
import { FormDialog } from '../parts/dialog.tsx'
import { ACTIONS, Heads } from '../parts/heads.tsx'
import { type Missing, missingIn, useCaller } from '../parts/session.tsx'
import { Field, Freshness } from '../parts/sheet.tsx'
import { GroupsBehind } from '../records/groups-behind.tsx'

const COLUMNS = [
  { title: 'Partition' },
  { title: 'Leader' },
  { title: 'Replicas' },
  { title: 'Records', isNumber: true },
  { title: 'First offset', isNumber: true, isMinor: true },
  { title: 'Next offset', isNumber: true, isMinor: true },
  ACTIONS,
]

interface Partition {
  readonly partition: number
  readonly nodes: readonly number[]
  readonly leaderNode: number
  readonly logStartOffset: number
  readonly highWatermark: number
  readonly pendingPurge?: string
  readonly compaction?: {
    readonly endOffset: number
    readonly records: number
    readonly progress?: string
    readonly problem?: string
  }
}

interface DescribedTopic {
  readonly partitions: readonly Partition[]
  readonly groupsBehind?: readonly string[]
}

interface PartitionsViewProps {
  readonly topic: string
  readonly missing: Missing
}

export function PartitionsView({ topic, missing }: PartitionsViewProps): VNode {
  const polled = usePoll(signal => route<DescribedTopic>('GET', `topics/${pathOf(topic)}`, undefined, signal), topic)
  const [trimmed, setTrimmed] = useState<Partition>()
  const needs = missing('manage')
  const silent = useUnreachableNodes()
  return (
    <section class="sheet" aria-label="Partitions">
      <Freshness {...polled} />
      <GroupsBehind groups={polled.data?.groupsBehind} />
      {polled.data !== undefined && (
        <div class="scroll">
          <table>
            <Heads columns={COLUMNS} />
            <tbody>
              {polled.data.partitions.map(partition => {
                const { partition: number, leaderNode, nodes, logStartOffset, highWatermark } = partition
                const { endOffset = 0, records = 0 } = partition.compaction ?? {}
                const lost = nodes.filter(node => silent.includes(node))
                const isUnknown = leaderNode === 0 && highWatermark === 0
                const known = (value: number): string => (isUnknown ? '–' : count(value))
                return (
                  <tr key={number}>
                    <td>{number}</td>
                    <td class={leaderNode === 0 ? 'bad' : undefined}>
                      {leaderNode === 0 ? 'none' : `node ${leaderNode}`}
                    </td>
                    <td>
                      {nodes.join(', ')}
                      {lost.length > 0 && <span class="bad"> · no answer from {named('node', lost)}</span>}
                      <FoldNote {...partition} />
                    </td>
                    <td class="n">{known(highWatermark - Math.max(logStartOffset, endOffset - records))}</td>
                    <td class="n minor">{known(logStartOffset)}</td>
                    <td class="n minor">{known(highWatermark)}</td>
                    <td class="n">
                      <Button
                        missing={
                          leaderNode === 0
                            ? 'it has no leader'
                            : highWatermark === logStartOffset
                              ? 'there are no records'
                              : needs
                        }
                        label={`Trim partition ${number}`}
                        onClick={() => setTrimmed(partition)}
                      >
                        Trim…
                      </Button>
                    </td>
                  </tr>
                )
              })}
            </tbody>
          </table>
        </div>
      )}
      {trimmed !== undefined && (
        <TrimDialog
          topic={topic}
          partition={trimmed}
          onClose={() => {
            setTrimmed(undefined)
            polled.reload()
          }}
        />
      )}
    </section>
  )
}

/** Returns the ids of unreachable nodes. Empty if the caller lacks the `monitor` permission. */
function useUnreachableNodes(): readonly number[] {
  const mayMonitor = missingIn(useCaller(), '', 'monitor') === undefined
  const { data } = usePoll(
    async signal => (mayMonitor ? await call('ConsoleService', 'describeNodes', {}, signal) : undefined),
    String(mayMonitor),
    5_000,
  )
  return data?.nodes.flatMap(({ node, answers }) => (answers ? [] : node)) ?? []
}

interface TrimDialogProps {
  readonly topic: string
  readonly partition: Partition
  readonly onClose: () => void
}

function TrimDialog({ topic, partition, onClose }: TrimDialogProps): VNode {
  const { partition: number, logStartOffset, highWatermark } = partition
  const [before, setBefore] = useState(String(highWatermark))
  const [isForced, setForced] = useState(false)
  const offset = Number(before)
  const isValid = Number.isSafeInteger(offset) && offset > logStartOffset && offset <= highWatermark
  const query = `partition=${number}&before=${offset}${isForced ? '&force=true' : ''}`
  return (
    <FormDialog
      title={`Trim ${topic}/${number}`}
      action="Remove"
      isDangerous
      missing={isValid ? undefined : `an offset from ${logStartOffset + 1} to ${highWatermark}`}
      command={['topics', 'trim', topic, '--partition', number, '--before', before, ...(isForced ? ['--force'] : [])]}
      onSubmit={() => route('DELETE', `topics/${pathOf(topic)}/records?${query}`)}
      onClose={onClose}
    >
      <Field label="Remove all records before offset" value={before} onInput={setBefore} />
      <p>{isValid ? consequence(offset - logStartOffset) : 'Nothing is removed yet.'}</p>
      <label class="check">
        <input type="checkbox" checked={isForced} onChange={() => setForced(!isForced)} />
        Also what consumer groups have not done
      </label>
    </FormDialog>
  )
}

function consequence(records: number): string {
  return `${counted(records, 'record')} ${records === 1 ? 'is' : 'are'} gone for good.`
}

function FoldNote({ compaction, pendingPurge }: Partition): VNode | null {
  if (compaction?.problem !== undefined) return <span class="bad"> · a fold fails: {compaction.problem}</span>
  if (pendingPurge !== undefined) return <span> · erasing: {pendingPurge}</span>
  if (compaction === undefined) return null
  return <span> · {compaction.progress ?? `folded below offset ${count(compaction.endOffset)}`}</span>
}
