/** Programs that schedule records under ids of their own, replace and cancel them. Some of the records repeat. */
import { crc32, encodeRecordSet, FrameCodec, schedulePartitionOf } from '@millrace/record'
import { encodePartitionCommand, recordHash } from '@millrace/topics/partitions'
import { type Reminder, type ScheduleCall, ScheduleChecks } from '../checks/schedule-checks.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import { ignoreRefusal } from '../cluster/sim-network.ts'
import { appendTo, TOPIC } from '../cluster/sim-process.ts'
import { START_MS } from '../cluster/world.ts'
import { Producer } from './producer.ts'
import type { Workload } from './workload.ts'

export interface RemindersPlan {
  /** Programs whose records come once. */
  readonly programs: number
  /** Programs that schedule the same repetition again and again. */
  readonly repeating: number
}

export class Reminders implements Workload {
  readonly #cluster: SimCluster
  readonly #checks: ScheduleChecks
  #ids = 0
  #running = 0

  constructor(cluster: SimCluster, { programs, repeating }: RemindersPlan) {
    const { random } = cluster.world
    this.#cluster = cluster
    this.#checks = new ScheduleChecks(cluster)
    for (let i = 0; i < programs; i++) void this.#run(this.#newReminders(random.pick([1, 1, 1, 6]), 0))
    for (let i = 0; i < repeating; i++) void this.#run(this.#newReminders(1, random.pick([1_000, 3_000])))
  }

  unfinished(): string | undefined {
    return this.#running === 0 ? this.#checks.unfinished() : `${this.#running} programs wait for an answer`
  }

  /** They wait in the same partition, so that one batch can hold all of them. */
  #newReminders(count: number, everyMs: number): readonly Reminder[] {
    const reminders: Reminder[] = []
    while (reminders.length < count) {
      const key = Buffer.from(`key${this.#cluster.world.random.int(32)}`)
      const reminder = { id: `reminder${this.#ids++}`, key, everyMs }
      if (this.#homeOf(reminder) === this.#homeOf(reminders[0] ?? reminder)) reminders.push(reminder)
    }
    return reminders
  }

  #homeOf({ id, key }: Reminder): number {
    return schedulePartitionOf(id, key, this.#cluster.nodes[0]!.process.features.schedules.partitionsOf(TOPIC))
  }

  async #run(reminders: readonly Reminder[]): Promise<void> {
    const { world } = this.#cluster
    const producer = new Producer(this.#cluster, 'sdk')
    const isRepeating = reminders[0]!.everyMs > 0
    this.#running++
    await world.sleep(1)
    while (world.hasFaults) {
      const calls = await this.#schedule(producer, reminders)
      // Changes that meet a record when it is due are the hard ones.
      const untilDueMs = calls[0]!.askedMs + calls[0]!.delayMs - world.nowMs
      const isClose = !isRepeating && world.random.chance(0.4)
      await world.sleep(isClose ? untilDueMs + world.random.between(-30, 60) : world.random.int(4_000))
      if (!isRepeating && world.random.chance(0.4)) await this.#cancel(world.random.pick(reminders))
    }
    this.#running--
  }

  async #schedule(producer: Producer, reminders: readonly Reminder[]): Promise<readonly ScheduleCall[]> {
    const { random, nowMs } = this.#cluster.world
    const delayMs = random.int(random.chance(0.3) ? 12_000 : 2_000)
    const when = random.chance(0.3) ? { atMs: BigInt(START_MS + nowMs + delayMs) } : { delayMs: BigInt(delayMs) }
    const calls = reminders.map(reminder => this.#checks.begin(reminder, delayMs))
    const records = calls.map(({ reminder: { key }, value }) => ({ key, value, createTime: 1 }))
    const schedules = reminders.map(({ id, everyMs }) => ({
      id,
      ...(everyMs > 0 ? { everyMs: BigInt(everyMs) } : when),
    }))
    const value = { recordSet: encodeRecordSet(records).bytes, schedules }
    const payload = encodePartitionCommand({ case: 'schedule', value })
    const batch = { payload, payloadCrc: crc32(payload), codec: FrameCodec.none, count: 0, isCommand: true }
    await producer.send(this.#homeOf(reminders[0]!), batch, async (to, sent) => {
      const place = await appendTo(to.schedules, sent)
      for (const [i, call] of calls.entries()) this.#checks.scheduled(call, place.dueTimes![i]!)
      return place
    })
    return calls
  }

  /** Asks until it is answered. */
  async #cancel(reminder: Reminder): Promise<void> {
    const { world } = this.#cluster
    const hash = recordHash(Buffer.from(reminder.id), reminder.key)
    const answered = this.#checks.cancel(reminder)
    const attempt = (): Promise<boolean> =>
      this.#cluster.call(this.#homeOf(reminder), async to => {
        // Waiting records are copied for a trim while the cancellation is under way.
        const meetsTrim = world.random.chance(0.2)
        if (meetsTrim) await to.replica.core.startLogAt(to.replica.core.highWatermark)
        const cancelled = to.schedules.cancel(hash)
        if (meetsTrim) void to.process.features.retention.runPass()
        answered(await cancelled)
        return true
      })
    while (!(await attempt().catch(ignoreRefusal))) await world.sleep(world.random.between(20, 120))
  }
}
