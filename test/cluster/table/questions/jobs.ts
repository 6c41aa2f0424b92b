/** Questions about consumer groups, results and flows. */
import assert from 'node:assert/strict'
import type { Question } from '../base/parts.ts'
import { named, readNames, topicOf } from '../base/records.ts'
import { type Stage, until } from '../base/stage.ts'
import { codeOf, fragileTopic, happens, newTopic } from './tools.ts'

/** Runs a worker until it has acknowledged so many jobs. */
async function work(stage: Stage, topic: string, group: string, jobs: number): Promise<void> {
  let done = 0
  const worker = topicOf(stage.client, topic)
    .consume({ group })
    .run(async (_, delivery) => {
      await delivery.ack()
      done++
    })
  await until(`${jobs} jobs of ${topic}`, () => done >= jobs)
  await worker.stop()
}

export const workersEmptyTheQueue: Question = async stage => {
  const topic = await newTopic(stage, 'queue', { retention: 'consumed' })
  await stage.client.groups.ensure('queue', 'workers')
  await topic.appendMany(['a', 'b', 'c'].map(name => ({ value: named(name) })))
  return {
    async during() {
      await work(stage, 'queue', 'workers', 3)
      await until('the removal of done jobs', async () => (await readNames(stage.client, 'queue')).length === 0)
    },
  }
}

export const otherKeysGoOn: Question = async stage => {
  const topic = await newTopic(stage, 'customers')
  await topic.appendMany(['down', 'down', 'up'].map((key, at) => ({ key, value: named(`${key}-${at}`) })))
  return {
    async during() {
      const begun = new Set<string>()
      const worker = topic
        .consume({ group: 'webhooks', backoffMinMs: 300_000, logFailures: false })
        .run(({ key, value }) => {
          begun.add(value.name)
          if (key === 'down') throw new Error('the customer is down')
        })
      await until('the job of the other key', () => begun.has('up-2'))
      await worker.stop()
      assert.deepEqual([...begun], ['down-0', 'up-2'])
    },
  }
}

/** The next job of the key is with a caller over HTTP only when the one before is done. */
export const takeKeepsTheOrderOfAKey: Question = async stage => {
  const topic = await newTopic(stage, 'taken')
  await topic.appendMany(['k', 'k', 'other'].map(key => ({ key, value: named(key) })))
  const take = async (): Promise<number | undefined> => {
    const path = '/v1/topics/taken/groups/takers/take?waitMs=20000'
    return (await stage.http<{ records: { offset: number }[] }>(1, path, { method: 'POST' }))[0]!.records[0]?.offset
  }
  return { during: async () => assert.deepEqual([await take(), await take()], [0, 2]) }
}

export const workersGoOnAtKafkasPosition: Question = async stage => {
  const topic = await newTopic(stage, 'shared')
  await topic.appendMany(['done', 'open'].map(name => ({ value: named(name) })))
  return {
    async during() {
      const admin = stage.kafka().admin()
      stage.resources.defer(() => admin.disconnect())
      await admin.connect()
      await admin.setOffsets({ groupId: 'moving', topic: 'shared', partitions: [{ partition: 0, offset: '1' }] })
      const names: string[] = []
      const worker = topic.consume({ group: 'moving' }).run(({ value }) => void names.push(value.name))
      await until('the open job', () => names.includes('open'))
      await worker.stop()
      assert.deepEqual(names, ['open'])
    },
  }
}

/** Both results are stored, or the call is refused. */
export const twoResultsOfOneReceipt: Question = async stage => {
  await (await newTopic(stage, 'receipts')).append({ value: named('job') })
  await newTopic(stage, 'mails')
  const path = '/v1/topics/receipts/groups/mailers'
  return {
    async during() {
      const [taken] = await stage.http<{ records: { receipt: string }[] }>(1, `${path}/take?waitMs=20000`, {
        method: 'POST',
      })
      const { receipt } = taken!.records[0]!
      const ack = ['one', 'two'].map(name => ({ receipt, append: [{ topic: 'mails', value: named(name) }] }))
      if ((await codeOf(stage.http(1, `${path}/settle`, { json: { ack } }))) !== 'ok') return
      await until('the results', async () => (await readNames(stage.client, 'mails')).length > 0)
      assert.deepEqual(await readNames(stage.client, 'mails'), ['one', 'two'])
    },
  }
}

export const nextJobWaitsForResults: Question = async stage => {
  const deposits = await newTopic(stage, 'deposits')
  const { topic: balances, partition } = await fragileTopic(stage, 'balances')
  await deposits.appendMany(['first', 'second'].map(name => ({ key: 'k', value: named(name) })))
  return {
    async during() {
      const second = Promise.withResolvers<void>()
      deposits.consume({ group: 'sums' }).run(({ value }, delivery) => {
        if (value.name === 'second') return second.resolve()
        return delivery.ack({ append: [balances.record({ value, partition })] })
      })
      assert.equal(await happens(second.promise), false, 'the next job has begun before the result can be read')
    },
  }
}

export const lastRecordWaitsForResults: Question = async stage => {
  const [chapters, books] = [await newTopic(stage, 'chapters'), await newTopic(stage, 'books')]
  const { topic: pages, partition } = await fragileTopic(stage, 'pages')
  const partOf = await books.schedule({ id: 'book', value: named('book'), after: { group: 'print', done: 1 } })
  await chapters.append({ value: named('chapter'), partOf })
  return {
    async during() {
      const last = Promise.withResolvers<void>()
      books.consume({ group: 'bind' }).run(() => last.resolve())
      chapters
        .consume({ group: 'print' })
        .run(({ value }, delivery) => delivery.ack({ append: [pages.record({ value, partition })] }))
      assert.equal(await happens(last.promise), false, 'the last record has come before the result can be read')
    },
  }
}

export const resultsWaitForTheirTarget: Question = async stage => {
  const parcels = await newTopic(stage, 'parcels')
  const { topic: archive, partition } = await fragileTopic(stage, 'archive')
  const names = ['a', 'b', 'c']
  await parcels.appendMany(names.map(name => ({ key: name, value: named(name) })))
  return {
    async during() {
      let done = 0
      parcels.consume({ group: 'archiving' }).run(async ({ value }, delivery) => {
        await delivery.ack({ append: [archive.record({ value, partition })] })
        done++
      })
      await until('the acknowledgements', () => done === names.length)
      await work(stage, 'parcels', 'others', names.length)
    },
    async after() {
      await until('the results', async () => (await readNames(stage.client, 'archive')).length >= names.length)
      assert.deepEqual((await readNames(stage.client, 'archive')).toSorted(), names)
    },
  }
}

/** A flow needs two jobs, and its only one is done twice. */
export const jobCountsOnce: Question = async stage => {
  const [parts, wholes] = [await newTopic(stage, 'parts'), await newTopic(stage, 'wholes')]
  const flow = await wholes.schedule({ id: 'whole', value: named('whole'), after: { group: 'making', done: 2 } })
  await parts.append({ value: named('first'), partOf: flow })
  await work(stage, 'parts', 'making', 1)
  return {
    async after() {
      await stage.client.groups.seek('parts', 'making', 'earliest')
      await work(stage, 'parts', 'making', 1)
      // Counts arrive in order, so one of the same partition for another flow shows that the repeat has been reported.
      const other = await wholes.schedule({ id: 'other', value: named('other'), after: { group: 'making', done: 1 } })
      await parts.append({ value: named('other'), partOf: other })
      await work(stage, 'parts', 'making', 1)
      await until('the other flow', async () => (await readNames(stage.client, 'wholes')).includes('other'))
      assert.deepEqual(await readNames(stage.client, 'wholes'), ['other'])
    },
  }
}

/** The group has done its job and is deleted before the restart. A refusal of the deletion would be right too. */
export const flowOutlastsADeletedGroup: Question = async stage => {
  const [steps, ends] = [await newTopic(stage, 'steps'), await newTopic(stage, 'ends')]
  const after = ['early', 'late'].map(group => ({ group, done: 1 }))
  const flow = await ends.schedule({ id: 'end', value: named('end'), after })
  await steps.append({ value: named('step'), partOf: flow })
  const hasCounted = async (at: number) => (await stage.client.flows.get(flow))!.after[at]!.ended === 1
  await work(stage, 'steps', 'early', 1)
  await until('the count of the first group', () => hasCounted(0))
  await codeOf(stage.client.groups.delete('steps', 'early'))
  return {
    async after() {
      await work(stage, 'steps', 'late', 1)
      await until('the count of the second group', () => hasCounted(1))
      assert.equal(await hasCounted(0), true, 'the job of the deleted group no longer counts')
    },
  }
}
