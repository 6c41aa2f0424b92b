/**
 * Makes the Markdown plugin's pages shorter, and their anchors stable. Each heading is unique on its page, such as
 * "type Topic" and "Topic.append()", so that no anchor depends on how many equal headings precede it.
 */
import { type Reflection, ReflectionKind, type SignatureReflection } from 'typedoc'
import { type MarkdownPageEvent, MarkdownTheme, MarkdownThemeContext } from 'typedoc-plugin-markdown'

const KEYWORDS: Readonly<Partial<Record<ReflectionKind, string>>> = {
  [ReflectionKind.Class]: 'class',
  [ReflectionKind.Function]: 'function',
  [ReflectionKind.Variable]: 'const',
}

export class CompactTheme extends MarkdownTheme {
  override getRenderContext(page: MarkdownPageEvent<Reflection>): MarkdownThemeContext {
    const context = new MarkdownThemeContext(this, page, this.application.options)
    context.urlTo = urlOf
    context.partials.memberTitle = member => `\`${headingOf(member) ?? member.name}\``
    context.partials.signature = (signature, { hideTitle }) =>
      [hideTitle ? '' : context.partials.signatureTitle(signature), ...paragraphsOf(signature, context)].join('\n\n')
    return context
  }

  override render(page: MarkdownPageEvent<Reflection>): string {
    // Nothing links to the rows of tables, whose anchors are numbered and would change with each new property.
    const text = super.render(page).replaceAll(/<a id="[^"]*"><\/a> /g, '')
    return text.replaceAll(/\bdocs\/([\w/-]+\.md(?:#[\w-]+)?)/g, '[$1](../../$1)')
  }
}

function headingOf({ kind, name, parent }: Reflection): string | undefined {
  if (parent?.kindOf(ReflectionKind.Module)) return `${KEYWORDS[kind] ?? 'type'} ${name}`
  if (kind !== ReflectionKind.Method || !parent?.kindOf(ReflectionKind.ClassOrInterface)) return undefined
  return `${parent.name}${name.startsWith('[') ? name.replace('[', '[Symbol.') : `.${name}`}()`
}

/** Links to the nearest heading. */
function urlOf(target: Reflection, anchor = ''): string {
  if (target.isProject()) return 'README.md'
  if (target.kindOf(ReflectionKind.Module)) return `${target.name}.md${anchor}`
  const slug = headingOf(target)
    ?.toLowerCase()
    .replace(' ', '-')
    .replace(/[^\w-]/g, '')
  return urlOf(target.parent!, anchor || (slug ? `#${slug}` : ''))
}

/** Describes a function without repeating the types of its signature. */
function paragraphsOf(
  { comment, parent, parameters = [] }: SignatureReflection,
  { helpers }: MarkdownThemeContext,
): string[] {
  const { summary = [], blockTags = [] } =
    comment ?? (parent.kindOf(ReflectionKind.FunctionOrMethod) ? parent.comment : undefined) ?? {}
  const examples = blockTags.filter(({ tag }) => tag === '@example')
  const items = [
    ...parameters.flatMap(({ name, comment }) => (comment ? { label: `\`${name}\``, content: comment.summary } : [])),
    ...blockTags
      .filter(tag => !examples.includes(tag))
      .map(({ tag, content }) => ({ label: `**${tag.slice(1)}**`, content })),
  ]
  return [
    helpers.getCommentParts(summary),
    ...examples.map(({ content }) => helpers.getCommentParts(content)),
    items
      .map(({ label, content }) => `- ${label}: ${helpers.getCommentParts(content).replace(/\s+/g, ' ')}`)
      .join('\n'),
  ]
}
