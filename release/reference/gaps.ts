/** Finds what the SDK reference would leave unexplained. */
import {
  type DeclarationReflection,
  makeRecursiveVisitor,
  type ProjectReflection,
  type Reflection,
  ReflectionKind,
} from 'typedoc'

/** Names of the types whose properties are options. */
const OPTIONS = /(Options|.Input|Condition|Settings|Sources|Hooks|TopicConfig|_DEFAULTS)$/

/** @returns one line for each export, method and option without a description, and each omitted type of options */
export function gapsOf(project: ProjectReflection): readonly string[] {
  const all = Object.values(project.reflections)
  const undescribed = all
    .filter(each => each.isDeclaration())
    .filter(each => needsDescription(each) && !hasDescription(each))
    .map(each => `${each.getFriendlyFullName()} has no description`)
  const unnamed = all.flatMap(unnamedOptions).map(name => `${name} has no description in its @param`)
  const omitted = all.flatMap(omittedOptions).map(name => `${name} is missing from release/reference/unexported.ts`)
  return [...new Set([...undescribed, ...unnamed, ...omitted])]
}

/**
 * Reads the rendered page, because only the renderer knows which nested and inherited fields get a row.
 *
 * @returns one line for each field whose description is the placeholder "-"
 */
export function undescribedFields(page: string): readonly string[] {
  const gaps: string[] = []
  let owner = ''
  let hasDescriptions = false
  for (const line of page.split('\n')) {
    owner = /^## `\w+ (\w+)`/.exec(line)?.[1] ?? owner
    // Tables of type parameters have "-" for a missing default.
    hasDescriptions = line.endsWith('| Description |') || (hasDescriptions && line.startsWith('|'))
    const field = /^\| ~*`([^`?]+).*\| - \|$/.exec(line)?.[1]
    if (hasDescriptions && field !== undefined) gaps.push(`${owner}.${field} has no description`)
  }
  return gaps
}

/** Other properties than options are left to `undescribedFields`. */
function needsDescription(declaration: DeclarationReflection): boolean {
  const parent = declaration.parent!
  if (declaration.isReference() || declaration.isDeprecated()) return false
  if (parent.kindOf(ReflectionKind.Module)) return true
  if (declaration.kindOf(ReflectionKind.Method)) return parent.kindOf(ReflectionKind.ClassOrInterface)
  const owner = parent.kindOf(ReflectionKind.TypeLiteral) ? parent.parent! : parent
  return declaration.kindOf(ReflectionKind.Property) && OPTIONS.test(owner.name)
}

function hasDescription(declaration: DeclarationReflection): boolean {
  const { type } = declaration
  const signatures = (type?.type === 'reflection' ? type.declaration : declaration).getAllSignatures()
  return [declaration, ...signatures].some(({ comment }) => comment?.summary.some(({ text }) => text.trim() !== ''))
}

/** Options that a signature declares in place are described by its `@param`. */
function unnamedOptions(reflection: Reflection): readonly string[] {
  if (!reflection.isParameter() || reflection.name !== 'options') return []
  const { type, comment } = reflection
  return (type?.type === 'intersection' ? type.types : [type])
    .flatMap(part => (part?.type === 'reflection' ? (part.declaration.children ?? []) : []))
    .filter(({ name }) => !comment?.summary.some(({ text }) => text.includes(name)))
    .map(option => option.getFriendlyFullName())
}

function omittedOptions(reflection: Reflection): readonly string[] {
  if (!reflection.isParameter()) return []
  const names: string[] = []
  reflection.type?.visit(
    makeRecursiveVisitor({
      reference(type) {
        if (type.reflection === undefined && type.package?.startsWith('@millrace/') && OPTIONS.test(type.name))
          names.push(type.name)
      },
    }),
  )
  return names
}
