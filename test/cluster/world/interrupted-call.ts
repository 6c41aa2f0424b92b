/** Kills the leader after each step of a call in turn, repeats the call, and compares the end with an undisturbed run. */
import assert from 'node:assert/strict'
import { RaftGroupHandle } from '../../../packages/raft-node/src/replica/raft-group-handle.ts'
import type { NodeProcess } from '../../end-to-end/base/testkit.ts'
import { log, until } from '../table/base/stage.ts'
import { Shop } from './shop.ts'

const CATALOGUE = 0

/** One run of a call, in a topic of its own. */
export interface RepeatedCall {
  call(signal?: AbortSignal): Promise<unknown>
  /** The state after the call. It must not depend on the name of the topic. */
  outcome(): Promise<unknown>
}

/** Creates the topic, and what the call acts on. */
export type Arrange = (shop: Shop, topic: string) => Promise<RepeatedCall>

/**
 * A step is an entry of a partition. Its leader dies when it has applied the entry, before the entry's proposer hears of
 * it. The caller then gives up.
 *
 * @returns the node that was killed; undefined if the call has fewer steps
 */
async function interruptAfter(
  step: number,
  { cluster }: Shop,
  { call }: RepeatedCall,
): Promise<NodeProcess | undefined> {
  const { propose, giveUpDamage } = RaftGroupHandle.prototype
  const givenUp = new AbortController()
  const killed = Promise.withResolvers<NodeProcess>()
  // The caller's process registers these callbacks, so they outlive the leader.
  void killed.promise.then(({ exited }) => exited).then(() => givenUp.abort())
  let victim: NodeProcess | undefined
  let left = step
  const survives = ({ group, leaderNode }: RaftGroupHandle): boolean => {
    if (group === CATALOGUE || --left !== 0) return true
    victim = cluster.nodes[leaderNode - 1]!
    victim.kill('SIGKILL')
    killed.resolve(victim)
    return false
  }
  RaftGroupHandle.prototype.propose = function (body, waiter) {
    return propose.call(this, body, {
      applied: (frame, result) => void (survives(this) && waiter.applied(frame, result)),
      failed: (outcome, reason) => waiter.failed(outcome, reason),
    })
  }
  RaftGroupHandle.prototype.giveUpDamage = async function (...args) {
    const range = await giveUpDamage.apply(this, args)
    return survives(this) ? range : await new Promise(() => undefined)
  }
  try {
    await call(givenUp.signal)
  } catch (error) {
    if (victim === undefined) throw error
  } finally {
    left = 0
    Object.assign(RaftGroupHandle.prototype, { propose, giveUpDamage })
  }
  await victim?.exited
  return victim
}

/** @param stepsMin fails a call with fewer steps, which the schedule would not test */
export async function repeatAfterEachStep(stepsMin: number, arrange: Arrange): Promise<void> {
  const [shop] = await Shop.open()
  const undisturbed = await arrange(shop, 'undisturbed')
  await undisturbed.call()
  const expected = await undisturbed.outcome()
  log(`undisturbed: ${JSON.stringify(expected)}`)
  for (let step = 1; ; step++) {
    const topic = `step-${step}`
    const run = await arrange(shop, topic)
    const victim = await interruptAfter(step, shop, run)
    if (victim === undefined) return assert.ok(step > stepsMin, `the call has only ${step - 1} steps`)
    await victim.restart()
    await until('the repeated call', () => run.call().then(() => true), 500)
    const outcome = await run.outcome()
    assert.deepEqual({ step, outcome }, { step, outcome: expected })
    await shop.client.topics.delete(topic)
  }
}
