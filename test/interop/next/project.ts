/** A user's Next.js project: the packed `millrace`, a real Next.js, and the files that the chat's README says to copy. */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { packMillrace } from '../../../release/scripts/pack.ts'
import { run } from '../../end-to-end/base/registry.ts'
import { EXAMPLE } from '../../end-to-end/examples/chat-app.ts'

const NEXT = 'next@16.5.3'
/** These have the versions of the workspace. */
const PACKAGES = ['ai', '@ai-sdk/react', 'zod', 'react', 'react-dom', 'typescript', '@types/node', '@types/react']
const COPIED = ['src/app', 'src/chats.ts', 'src/model.ts']

/** The options that Next.js gives a new project, and the one that the manual adds. */
const TSCONFIG = {
  compilerOptions: {
    target: 'ES2017',
    lib: ['dom', 'dom.iterable', 'esnext'],
    allowJs: true,
    skipLibCheck: true,
    strict: true,
    noEmit: true,
    esModuleInterop: true,
    module: 'esnext',
    moduleResolution: 'bundler',
    resolveJsonModule: true,
    isolatedModules: true,
    jsx: 'react-jsx',
    incremental: true,
    plugins: [{ name: 'next' }],
    allowImportingTsExtensions: true,
  },
  include: ['next-env.d.ts', '**/*.ts', '**/*.tsx', '.next/types/**/*.ts'],
  exclude: ['node_modules'],
}

export const NO_TELEMETRY = { NEXT_TELEMETRY_DISABLED: '1' } as const

export interface Project {
  /** The output of `next build`. */
  readonly buildOutput: string
  /** The arguments of Node that run `next start` on loopback. */
  readonly startArgs: readonly string[]
}

/** Installs and builds the project below an empty folder. No cluster runs meanwhile, as in a user's CI. */
export async function buildProject(folder: string): Promise<Project> {
  const [packed, project] = [join(folder, 'packed'), join(folder, 'project')]
  for (const each of [packed, project]) mkdirSync(each)
  const { catalog } = parse(readFileSync(join(EXAMPLE, '../../pnpm-workspace.yaml'), 'utf8'))
  const packages = [await packMillrace(packed), NEXT, ...PACKAGES.map(name => `${name}@${catalog[name]}`)]
  writeFileSync(join(project, 'package.json'), JSON.stringify({ private: true }))
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify(TSCONFIG))
  await run(project, 'npm', 'install', '--no-audit', '--no-fund', '--ignore-scripts', ...packages)
  for (const file of COPIED)
    cpSync(join(project, 'node_modules/millrace/examples/chat', file), join(project, file), { recursive: true })

  const next = join(project, 'node_modules/next/dist/bin/next')
  const variables = Object.entries({ ...NO_TELEMETRY, NODE_ENV: 'production' }).map(entry => entry.join('='))
  const buildOutput = await run(project, 'env', ...variables, process.execPath, next, 'build')
  return { buildOutput, startArgs: [next, 'start', project, '--hostname', '127.0.0.1'] }
}
