/**
 * `pnpm reference`: generates the SDK reference with TypeDoc. Fails if a description is missing.
 *
 *     node release/reference/main.ts [FOLDER]      writes FOLDER/docs/reference/sdk (default: in the root)
 */
import { readdirSync, readFileSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { Application, Converter, TSConfigReader, type TypeDocOptions } from 'typedoc'
import type { PluginOptions } from 'typedoc-plugin-markdown'
import manifest from '../package.json' with { type: 'json' }
import { arrange } from './arrange.ts'
import { flattenGetters, useOwnComment } from './corrections.ts'
import { gapsOf, undescribedFields } from './gaps.ts'
import { PAGES } from './pages.ts'
import { CompactTheme } from './theme.ts'

const RELEASE = join(import.meta.dirname, '..')
const out = resolve(process.argv[2] ?? join(RELEASE, '..'), 'docs/reference/sdk')

const options: TypeDocOptions & PluginOptions = {
  plugin: [import.meta.resolve('typedoc-plugin-markdown')],
  // A declaration belongs to the first entry point that exports it.
  entryPoints: [...Object.values(manifest.exports), 'reference/unexported.ts'].map(file => join(RELEASE, file)),
  tsconfig: join(import.meta.dirname, 'tsconfig.json'),
  out,
  // `tsc -b` checks the types.
  skipErrorChecking: true,
  logLevel: 'Error',
  readme: 'none',
  disableSources: true,
  excludeExternals: true,
  excludeInternal: true,
  sort: ['source-order'],
  theme: 'compact',
  router: 'module',
  hidePageHeader: true,
  hideBreadcrumbs: true,
  pageTitleTemplates: { module: ({ name }) => PAGES.find(page => page.name === name)!.title },
  expandObjects: true,
  expandParameters: true,
  parametersFormat: 'table',
  classPropertiesFormat: 'table',
  interfacePropertiesFormat: 'table',
  typeAliasPropertiesFormat: 'table',
  typeDeclarationFormat: 'table',
  propertyMembersFormat: 'table',
  tableColumnSettings: { hideModifiers: true, hideInherited: true, hideOverrides: true, hideSources: true },
}

const typedoc = await Application.bootstrapWithPlugins(options, [new TSConfigReader()])
typedoc.renderer.defineTheme('compact', CompactTheme)
typedoc.converter.on(Converter.EVENT_RESOLVE_BEGIN, flattenGetters)
typedoc.converter.on(Converter.EVENT_CREATE_DECLARATION, useOwnComment)
const project = await typedoc.convert()
if (project === undefined) throw new Error('TypeDoc cannot read the sources')
for (const gap of gapsOf(project)) typedoc.logger.error(gap)
arrange(project)
await typedoc.generateOutputs(project)
// The index replaces TypeDoc's list of modules.
rmSync(join(out, 'modules.md'))
for (const page of readdirSync(out))
  for (const gap of undescribedFields(readFileSync(join(out, page), 'utf8'))) typedoc.logger.error(gap)
process.exitCode = typedoc.logger.hasErrors() ? 1 : 0
