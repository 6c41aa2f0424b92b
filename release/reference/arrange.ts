/** Rearranges TypeDoc's model from one module for each entry point to one for each page, and adds the index. */
import {
  Comment,
  type CommentDisplayPart,
  DeclarationReflection,
  type ProjectReflection,
  ReflectionKind,
} from 'typedoc'
import { PAGES, type Page, pageOf } from './pages.ts'

const INTRODUCTION = `# SDK reference

Every export of the package \`millrace\`. \`connect\` returns a \`Client\`, and \`client.topic()\` returns a \`Topic\`, which
appends, reads and consumes. \`millrace/web\` has the exports of \`millrace\`, with its own \`connect\` and without
\`signStreamToken\`. \`millrace/broker\` includes \`millrace/testing\`. [Errors](../errors.md) explains the codes. A new
cluster has every [feature level](../../operate/upgrade.md#feature-levels) that these pages name.

\`pnpm reference\` generates these pages from the declarations.`

const text = (text: string): CommentDisplayPart => ({ kind: 'text', text })

export function arrange(project: ProjectReflection): void {
  const entries = [...project.children!]
  const modules = new Map(PAGES.map(page => [page, addModule(project, page)]))
  for (const from of entries) {
    // TypeDoc names a module after its path, without `/index`.
    const entry = from.name === 'reference/unexported' ? undefined : from.name.replace(/^entries/, 'millrace')
    // A reference stands for a declaration that an earlier entry point exports too.
    for (const child of from.children!.filter(each => !each.isReference())) {
      const { packageName, packagePath } = project.getSymbolIdFromReflection(child)!
      const to = modules.get(pageOf(entry, `${packageName.replace('@millrace/', '')}/${packagePath}`))!
      if (entry === undefined) child.comment?.summary.push(text('\n\nThis type cannot be imported by name.'))
      from.removeChild(child)
      to.addChild(child)
      child.parent = to
    }
    project.removeChild(from)
  }
  for (const [{ first }, module] of modules) {
    const rank = ({ name }: DeclarationReflection): number =>
      first.includes(name) ? first.indexOf(name) : first.length
    module.children!.sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name, 'en'))
    module.childrenIncludingDocuments = module.children!
  }
  project.readme = [text(INTRODUCTION), ...[...modules].flatMap(([page, module]) => indexSection(page, module))]
}

function addModule(project: ProjectReflection, { name, entry, guide }: Page): DeclarationReflection {
  const module = new DeclarationReflection(name, ReflectionKind.Module, project)
  module.comment = new Comment([text(`Import from \`${entry}\` · [guide](../../${guide}) · [index](README.md)`)])
  project.registerReflection(module, undefined, undefined)
  project.addChild(module)
  return module
}

function indexSection({ title, entry }: Page, module: DeclarationReflection): CommentDisplayPart[] {
  const links = module.children!.flatMap((target, at): CommentDisplayPart[] => [
    text(at === 0 ? '\n' : ',\n'),
    { kind: 'inline-tag', tag: '@link', text: target.name, target },
  ])
  return [text(`\n\n## ${title}\n\nFrom \`${entry}\`:`), ...links]
}
