// @module-tag slow
/** `consume --append`, `append --atomic` and flows against a broker in this process. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, text } from '@millrace/client'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { runProgram } from '../program.ts'
import { streamTerminal } from '../terminal/terminal.ts'

let broker: Broker
let client: Client
let folder: string
let made = 0

beforeAll(async () => {
  broker = await startBroker()
  client = connect(broker.url)
  folder = mkdtempSync(join(tmpdir(), 'millrace-results-'))
})
afterAll(async () => {
  await client.close()
  await broker.close()
  rmSync(folder, { recursive: true })
})

async function run(...args: readonly string[]) {
  const seen = { stdout: '', stderr: '' }
  const streamOf = (name: keyof typeof seen) =>
    new PassThrough().on('data', (chunk: Buffer) => {
      seen[name] += chunk
    })
  const terminal = streamTerminal(streamOf('stdout') as unknown as NodeJS.WriteStream, streamOf('stderr'))
  const end = args.includes('--') ? args.indexOf('--') : args.length
  const exitCode = await runProgram(
    args.includes('--url') ? args : args.toSpliced(end, 0, '--url', broker.url),
    terminal,
  )
  await terminal.flush()
  return { exitCode, ...seen }
}

function fileWith(content: string): string {
  const file = join(folder, String(made++))
  writeFileSync(file, content)
  return file
}

const append = (input: string, ...args: readonly string[]) => run('append', ...args, fileWith(input))
const failure = (exitCode: number, message: string) => ({ exitCode, stderr: expect.stringContaining(message) })
const eventually = <T>(get: () => Promise<T>) => expect.poll(get, { timeout: 20_000 })

async function createTopic(partitions = 1, name = `t${made++}`): Promise<string> {
  await client.topics.create(name, { partitions })
  return name
}

async function read(topic: string) {
  const { stdout } = await run('tail', topic, '--json', '--no-follow')
  return stdout.split('\n').flatMap(line => (line === '' ? [] : [JSON.parse(line)]))
}
const valuesOf = async (topic: string) => (await read(topic)).map(({ value }) => value)

describe('consume --append', () => {
  /** Each job is a script for the shell, with the key `job`. One failure parks it. */
  async function work(scripts: readonly string[], ...options: readonly string[]) {
    const [jobs, results] = [await createTopic(), await createTopic()]
    await run('groups', 'create', jobs, 'g', '--attempts', '1', '--pass-parked')
    await client.topic(jobs, { value: text }).appendMany(scripts.map(value => ({ key: 'job', value })))
    const count = String(scripts.length)
    const ran = await run('consume', jobs, '--group', 'g', '-n', count, '--append', results, ...options, '--', 'sh')
    return { ...ran, jobs, results }
  }

  test('lines become results with the key of their job, in order, and no output is no result', async () => {
    const { exitCode, stdout, results } = await work(['printf "a\\r\\n\\nb"', 'true', 'printf "\\377\\376c\\0\\n\\0"'])
    expect([exitCode, stdout]).toEqual([0, ''])
    await eventually(() => read(results)).toMatchObject(['a', '', 'b', 'c'].map(value => ({ key: 'job', value })))
  })

  test('a job that fails has no results, and its reason says why', async () => {
    const wrong = {
      'echo 1; exit 3': 'exit code 3',
      'trap "" PIPE; yes': 'printed more than 2.0 MiB',
      'yes 1 | head -n 65537': 'the output has more than 65,536 records',
      'echo 1; head -c 1048577 /dev/zero | tr "\\0" 1': 'record 2 of the output',
      'head -c 1048575 /dev/zero | tr "\\0" 1': 'recordBytesMax',
      'echo 1; echo "{"': 'of the output',
    }
    const { exitCode, stderr, jobs, results } = await work([...Object.keys(wrong), 'echo 7'], '--append-json')
    expect(exitCode).toBe(0)
    const reasons = Object.values(wrong).map(reason => expect.stringContaining(reason))
    expect(stderr.trim().split('\n')).toEqual(reasons)
    const parked = await fetch(`${broker.url}/v1/topics/${jobs}/groups/g/records?state=parked`)
    expect(await parked.json()).toMatchObject({ records: reasons.map(error => ({ error })) })
    await eventually(() => valuesOf(results)).toEqual([7])
  })

  test.each([
    [['--append-key', '.user'], `printf '{\\n "user": 7\\n}\\n\\n'`, [{ key: '7', value: { user: 7 } }]],
    [['-0'], 'printf "a\\nb\\0c\\0"', [{ value: 'a\nb' }, { value: 'c' }]],
    [['--encoding', 'latin1'], 'printf "Zo\\353\\n"', [{ value: 'Zoë' }]],
  ])('with %j', async (options, script, expected) => {
    const { results } = await work([script], ...options)
    await eventually(() => read(results)).toMatchObject(expected)
  })

  test('bytes that are not UTF-8 stay as they are, with one warning', async () => {
    const { stderr, results } = await work(Array(2).fill('printf "Zo\\353\\n"'))
    expect(stderr.trim().split('\n')).toEqual([expect.stringMatching(/record 1 of the output .*--encoding/)])
    await eventually(() => valuesOf(results)).toEqual(['Wm/r', 'Wm/r'])
  })

  test('with --count, no further record begins; a key that is not text is passed on', async () => {
    const [jobs, results] = [await createTopic(), await createTopic()]
    const records = ['/w==', 'YQ==', 'Yg=='].map(key => ({ topic: jobs, key, keyEncoding: 'base64', value: 1 }))
    await fetch(`${broker.url}/v1/records`, { method: 'POST', body: JSON.stringify({ records }) })
    const log = fileWith('')
    await run('consume', jobs, '--group', 'g', '-n', '1', '--append', results, '--', 'tee', '-a', log)
    expect(readFileSync(log, 'utf8')).toBe('1')
    await eventually(() => read(results)).toMatchObject([{ key: '/w==', keyEncoding: 'base64' }])
  })

  test('with --count, a last record whose results are refused is no success', async () => {
    const [jobs, results] = [await createTopic(), await createTopic()]
    await client.topic(jobs, { value: text }).append({ key: 'job', value: 'head -c 1048575 /dev/zero | tr "\\0" 1' })
    const ran = await run('consume', jobs, '--group', 'g', '-n', '1', '--append', results, '--', 'sh')
    expect(ran).toMatchObject(failure(1, 'ended after 0 of 1 records'))
  })

  test('a wrong command line is refused before a record is taken', async () => {
    const jobs = await createTopic()
    const consume = (...args: string[]) => run('consume', jobs, '--group', 'g', ...args)
    expect(await consume('--append', jobs)).toMatchObject(failure(2, 'add -- COMMAND'))
    expect(await consume('--append-json', '--', 'cat')).toMatchObject(failure(2, '--append-json needs --append'))
    expect(await consume('--append', jobs, '--append-key', 'id', '--', 'cat')).toMatchObject(
      failure(2, '--append-key: "id"'),
    )
    expect(await consume('--append', 'missing', '--', 'cat')).toMatchObject(failure(1, 'missing'))
    expect(await client.groups.list(jobs)).toEqual([])
  })

  test('a worker that may not append its results ends, and its record is not done', async () => {
    const topics = { jobs: { partitions: 1 }, closed: { partitions: 1 } }
    await using secure = await startBroker({ settings: { 'auth.enabled': true }, topics })
    const as = (token: string) => ['--url', secure.url, '--token', token]
    const admin = as(secure.adminToken!)
    const { stdout: token } = await run(
      'tokens',
      'create',
      'w',
      '--allow',
      'consume:jobs',
      '--allow',
      'read:closed',
      ...admin,
    )
    await append('job', 'jobs', ...admin)
    const consume = (who: readonly string[], ...rest: string[]) =>
      run('consume', 'jobs', '--group', 'g', '-n', '1', ...who, ...rest)
    expect(await consume(as(token.trim()), '--append', 'closed', '--', 'cat')).toMatchObject(
      failure(1, 'append:closed'),
    )
    expect((await consume(admin)).stdout).toBe('job\n')
    expect((await run('tail', 'closed', '--no-follow', ...admin)).stdout).toBe('')
  })
})

test('append --atomic stores all records or none, in the partitions of their keys', async () => {
  const topic = await createTopic(3)
  const lines = Array.from({ length: 20 }, (_, n) => `{"n":${n}}\n`).join('')
  const atomic = (input: string) => append(input, topic, '--atomic', '--key', '.n', '--json')
  expect(await atomic(`${lines}{}`)).toMatchObject(failure(2, '20 not stored'))
  expect(await append('a\n'.repeat(65_537), topic, '--atomic')).toMatchObject(failure(2, '--atomic stores the input'))
  expect((await atomic('')).exitCode).toBe(0)
  expect(await read(topic)).toEqual([])
  const { appended, partitions } = JSON.parse((await atomic(lines)).stderr)
  expect([appended, Object.keys(partitions)]).toEqual([20, ['0', '1', '2']])
  expect(await read(topic)).toHaveLength(20)
})

describe('flows', () => {
  const describeFlow = async (topic: string, id: string) => (await run('flows', 'describe', topic, id)).stdout

  test('the commands of the reference run, and describe says what is missing until the last record comes', async () => {
    for (const name of ['rows', 'reports', 'orders', 'loud']) await createTopic(1, name)
    const page = readFileSync(new URL('../../../../docs/reference/cli.md', import.meta.url), 'utf8')
    const section = /^### Results$(.*?)^## millrace schedules/ms.exec(page)![1]!
    const examples = [...section.matchAll(/^ {4}(?:echo (\w+) \| )?millrace (.*)$/gm)]
    expect(examples).toHaveLength(4)
    await append('hello', 'orders')
    for (const [, input, line] of examples) {
      const words = line!.replace('rows.txt', fileWith('good\nbad\n')).replace(' -- ', ' -n 1 -- ').split(' ')
      expect((await run(...words, ...(input === undefined ? [] : [fileWith(input)]))).exitCode, line).toBe(0)
    }
    await eventually(() => valuesOf('loud')).toEqual(['HELLO'])

    await run('groups', 'create', 'rows', 'import', '--attempts', '1')
    await run('consume', 'rows', '--group', 'import', '-n', '2', '--', 'grep', '-q', 'good')
    await eventually(async () => (await describeFlow('reports', 'import-7')).replace(/since \S+/, 'since T')).toBe(
      [
        'flow import-7 of reports: waiting since T',
        '',
        'GROUP        ENDED   APPENDED  DONE  DROPPED  CANCELLED  REMOVED  PARKED',
        'rows/import  1 of 3         2     1        0          0        0       1',
        '',
        'GROUP        PARTITION  NOT ENDED  PARKED',
        'rows/import          0          1       1',
        '',
        'rows/import: jobs that are added must end too',
        '',
        'Missing: 2 jobs of rows/import',
        '  1 parked until retried or dropped: millrace groups retry rows import',
        '  1 not appended yet',
        '',
        'The flow waits for its caller to add 1 job of rows/import.',
        'Jobs that its own jobs or its inner flows add through ack do not count for that.',
        'If none will follow, this releases the last record now: millrace flows finish reports import-7',
        '',
      ].join('\n'),
    )
    const overHttp = await (await fetch(`${broker.url}/v1/topics/reports/flows/import-7`)).text()
    expect((await run('flows', 'describe', 'reports', 'import-7', '--json')).stdout).toBe(overHttp)
    expect((await run('flows', 'list', 'reports')).stdout).toMatch(
      /^import-7 +waiting .* rows\/import: 1 of 3, 1 parked$/m,
    )

    await append('third', 'orders')
    await run(
      'consume',
      'orders',
      '--group',
      'shout',
      '-n',
      '1',
      '--append',
      'rows',
      '--part-of',
      'reports/import-7',
      '--',
      'cat',
    )
    await run('groups', 'retry', 'rows', 'import')
    await run('consume', 'rows', '--group', 'import', '-n', '2')
    await eventually(() => valuesOf('reports')).toEqual(['imported'])
  })

  test('describe names the inner flows that wait, and cancel --jobs works after a cancel without them', async () => {
    await createTopic(1, 'nested')
    await append('whole', 'nested', '--id', 'outer', '--after', 'mail:jobs=1')
    await append('part', 'nested', '--id', 'file 1', '--after', 'store:jobs=1', '--part-of', 'nested/outer')
    expect(await describeFlow('nested', 'outer')).toMatch(/^Waiting inner flows.*\n {2}nested 'file 1'$/m)
    expect((await run('flows', 'cancel', 'nested', 'file 1')).exitCode).toBe(0)
    expect(await run('flows', 'cancel', 'nested', 'file 1', '--jobs')).toMatchObject({
      exitCode: 0,
      stderr: expect.stringContaining('was cancelled before, and its jobs are cancelled'),
    })
    await append('row', 'nested', '--part-of', 'nested/outer')
    await eventually(() => describeFlow('nested', 'outer')).toContain('1 waiting or being handled')
    const { stderr } = await run('flows', 'cancel', 'nested', 'outer')
    expect(stderr).toContain('Still open: 1 job. To cancel: millrace flows cancel nested outer --jobs')
  })

  test('with --on-parked count, a parked job shows as failed and is not missing', async () => {
    const [jobs, last] = [await createTopic(), await createTopic()]
    await run('groups', 'create', jobs, 'g', '--attempts', '1')
    await append('bad', jobs, '--part-of', `${last}/a`)
    await append('end', last, '--id', 'a', '--after', 'g:jobs=2', '--on-parked', 'count')
    await run('consume', jobs, '--group', 'g', '-n', '1', '--', 'grep', '-q', 'good')
    await eventually(() => describeFlow(last, 'a')).toContain(
      'end as failed\n\nMissing: 1 job of g\n  1 not appended yet\n',
    )
    expect((await run('flows', 'list', last)).stdout).toContain('g: 1 of 2, 1 failed')
  })

  test('jobs of a flow whose topic does not exist are refused', async () => {
    const topic = await createTopic()
    expect(await append('job', topic, '--part-of', 'typo/a')).toMatchObject(failure(1, 'there is no topic typo'))
    expect(await read(topic)).toEqual([])
  })

  test('describe says when the group of the jobs is missing or paused', async () => {
    const [jobs, last] = [await createTopic(), await createTopic()]
    await run('groups', 'create', jobs, 'import')
    await run('groups', 'pause', jobs, 'import')
    await append('job', jobs, '--part-of', `${last}/a`)
    await append('end', last, '--id', 'a', '--after', 'import:1', '--after', 'improt:1')
    await eventually(() => describeFlow(last, 'a')).toContain(`${jobs} has no group improt; it has import`)
    expect(await describeFlow(last, 'a')).toContain(`is paused: millrace groups resume ${jobs} import`)
  })

  test('cancel and finish end a flow once, and say when it had ended otherwise', async () => {
    const [rows, topic] = [await createTopic(), await createTopic(3)]
    await run('groups', 'create', rows, 'g')
    await append('job', rows, '--part-of', `${topic}/a`)
    await eventually(() => describeFlow(topic, 'a')).toContain('Missing: the last record')
    for (const id of ['a', 'b', 'c']) await append(id, topic, '--id', id, '--after', `${rows}/g:2`, '--after', 'h:1')
    expect(await run('flows', 'cancel', topic, 'a', '--jobs')).toMatchObject(failure(0, 'flow a is cancelled'))
    await eventually(
      async () => (await run('groups', 'find', rows, 'g', '--partition', '0', '--offset', '0', '--json')).stdout,
    ).toContain('"done"')
    expect(await run('flows', 'cancel', topic, 'a')).toMatchObject(failure(0, 'was cancelled before'))
    expect(await run('flows', 'finish', topic, 'a')).toMatchObject(failure(1, 'was cancelled before'))
    expect(await append('again', topic, '--id', 'a', '--after', 'g:1')).toMatchObject(failure(1, 'use another id'))
    expect(JSON.parse((await run('flows', 'finish', topic, 'b', '--json')).stdout)).toMatchObject({ state: 'finished' })
    await eventually(() => valuesOf(topic)).toEqual(['b'])
    const { stdout } = await run('flows', 'list', topic, '--state', 'waiting', '--json')
    expect(JSON.parse(stdout)).toMatchObject([{ id: 'c', after: [{ topic: rows, needed: 2 }, { group: 'h' }] }])
    for (const verb of ['describe', 'finish'])
      expect(await run('flows', verb, topic, 'd')).toMatchObject(failure(1, 'has no flow d'))
  })

  test('a last record that is not one, or has no name, schedules nothing', async () => {
    const topic = await createTopic()
    const wrong: readonly (readonly [input: string, options: string, message: string])[] = [
      ['a', '--after g:1', '--after needs --id'],
      ['a\nb', '--after g:1 --id a', 'the input has more'],
      ['', '--after g:1 --id a', 'the input has none'],
      ['a', '--after g --id a', 'is not GROUP:JOBS'],
      ['a', '--after g:1 --id a --delay 1s', 'cannot be used with'],
      ['a', '--on-parked count', '--on-parked needs --after'],
      ['a', '--after g:1 --id a --on-parked fail', 'wait, count'],
      ['a', '--part-of import', 'is not TOPIC/ID'],
    ]
    for (const [input, options, message] of wrong)
      expect(await append(input, topic, ...options.split(' ')), options).toMatchObject(failure(2, message))
    expect([await read(topic), (await run('flows', 'list', topic, '--json')).stdout]).toEqual([[], '[]\n'])
  })
})
