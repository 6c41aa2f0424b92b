/** The command line accepts every `millrace …` in the files of deploy/, with its options and their values. */
import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import { allCommands, buildProgram } from '../../packages/cli/src/program.ts'
import { streamTerminal } from '../../packages/cli/src/terminal/terminal.ts'
import { composeServices, documentsIn, textOf } from './deploy-files.ts'

interface Container {
  readonly command?: readonly string[]
  readonly args?: readonly string[]
  readonly lifecycle?: { readonly preStop: { readonly exec: { readonly command: readonly string[] } } }
}

function startsIn(file: string): readonly string[] {
  const { initContainers, containers } = documentsIn(file)[0].spec.template.spec
  return [...initContainers, ...containers].flatMap(({ command = [], args = [], lifecycle }: Container) => [
    [...command, ...args].join(' '),
    (lifecycle?.preStop.exec.command ?? []).join(' ').replace('"$MILLRACE_NODE"', '1'),
  ])
}

function imageStart(): string {
  const [entrypoint, command] = ['ENTRYPOINT', 'CMD'].map(instruction =>
    JSON.parse(new RegExp(`^${instruction} (\\[.*\\])$`, 'm').exec(textOf('Dockerfile'))![1]!),
  )
  return [...entrypoint, ...command].join(' ')
}

/** The archiver's command in each file, with an address in place of its variable. */
function archiverStarts(): readonly string[] {
  const [{ args }] = documentsIn('kubernetes/archiver.yaml')[0].spec.template.spec.containers
  const unit = textOf('millrace-archiver.service').replaceAll('\\\n', '')
  return [
    ['millrace', ...composeServices.archiver!.command!].join(' '),
    ['millrace', ...args].join(' '),
    /^ExecStart=(.+)$/m.exec(unit)![1]!,
  ].map(start => start.replace(/\$.ARCHIVE_ADDRESS\S+/, 's3://bucket/prod'))
}

const STARTS: readonly string[] = [
  imageStart(),
  ...archiverStarts(),
  ...Object.values(composeServices).map(({ entrypoint = [], command = [] }) => [...entrypoint, ...command].join(' ')),
  ...startsIn('kubernetes/statefulset.yaml'),
  /^ExecStart=(.+)$/m.exec(textOf('millrace.service'))![1]!,
]

/** What follows `millrace`, up to the end of the command in a shell. */
const LINES = new Set(
  STARTS.flatMap(start => [...start.matchAll(/\bmillrace ([^|&;>\n]+)/g)].map(([, rest]) => rest!.trim())),
)

/** Reads a command line without running it. */
async function parse(line: string): Promise<void> {
  const output = new PassThrough() as unknown as NodeJS.WriteStream
  const program = await buildProgram(streamTerminal(output, output))
  for (const command of allCommands(program)) if (command.commands.length === 0) command.action(() => undefined)
  await program.parseAsync(line.split(/ +/), { from: 'user' })
}

test.each([...LINES])('millrace %s', line => expect(parse(line)).resolves.toBeUndefined())

test('every container with an empty volume joins its cluster if that exists', () => {
  expect([...LINES].filter(line => line.startsWith('init'))).toEqual(['init --or-join'])
})

test('all commands are found, and wrong ones are refused', async () => {
  const names = [...LINES].map(line => line.split(' ')[0])
  expect(new Set(names)).toEqual(new Set(['serve', 'init', 'certs', 'cluster', 'backup']))
  await expect(parse('serve --confg x')).rejects.toThrow('--confg')
  await expect(parse('certs create-nod 1')).rejects.toThrow('create-nod')
})
