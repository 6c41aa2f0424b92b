/** The report of a handler in a cluster: who sees its note on which node, after a change of leaders, and in the command. */
import { text } from '@millrace/client'
import { expect, test } from 'vitest'
import { ClusterUser, createTopic, runMillrace, startCluster } from '../base/testkit.ts'

test('every node shows a note only to those who may see records, and a new leader learns it again', async () => {
  await using cluster = await startCluster({ secure: true })
  await createTopic(cluster, 'jobs', 1)
  await using client = cluster.connect()
  const jobs = client.topic('jobs', { value: text })
  const job = await jobs.append({ value: 'export' })
  const end = Promise.withResolvers<void>()
  jobs.consume({ group: 'g', name: 'w-1' }).run((_, delivery) => {
    delivery.report({ percent: 40.5, note: 'for ann\u001b[2J' })
    return end.promise
  })
  using _ended = { [Symbol.dispose]: () => end.resolve() }
  const find = () => client.groups.find('jobs', 'g', job)
  const reported = { report: { percent: 40.5, note: 'for ann\u001b[2J' } }
  await expect.poll(find).toMatchObject(reported)

  const seesNote = { 'append:jobs': false, 'manage:jobs': false, 'read:jobs': true, 'consume:jobs/g': true }
  for (const [at, [allow, sees]] of Object.entries(seesNote).entries()) {
    const { stdout } = await runMillrace(['tokens', 'create', `user-${at}`, '--allow', allow], { env: cluster.env })
    const user = new ClusterUser(cluster.urls, { ...cluster.access, token: stdout.trim() })
    for (const node of [1, 2, 3]) {
      const answers = ['', '/records', '/record?partition=0&offset=0'].map(path =>
        user.via(node).fetch(`/v1/topics/jobs/groups/g${path}`),
      )
      const ofConsole = user.via(node).fetch('/millrace.v1alpha1.ConsoleService/DescribeRecord', {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: '{"topic":"jobs"}',
      })
      for (const answer of await Promise.all([...answers, ofConsole])) {
        const body = await answer.text()
        expect(body).toContain('"percent":40.5')
        expect(body.includes('for ann'), `${allow} on node ${node}: ${body}`).toBe(sees)
      }
    }
  }

  const [leader] = await cluster.leaders('jobs')
  await cluster.nodes[leader! - 1]!.crash()
  await expect.poll(find).toMatchObject(reported)

  const command = ['groups', 'find', 'jobs', 'g', '--partition', '0', '--offset', '0']
  const { stdout } = await runMillrace(command, { env: cluster.env })
  expect(stdout).toMatch(/w-1 has held it for \w+: 40%, for ann.* \(\w+ ago\)\n$/)
  expect(stdout).not.toContain('\u001b[2J')
  const followed = runMillrace([...command, '--follow'], { env: cluster.env })
  end.resolve()
  expect(await followed).toMatchObject({ exitCode: 0, stdout: expect.stringMatching(/done\n$/) })
})
