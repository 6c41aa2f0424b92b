/** Corrects how TypeDoc reads our declarations. */
import { type Context, type DeclarationReflection, ReflectionKind } from 'typedoc'

/** TypeDoc prefers the comment above `export { … } from`, which in our sources describes the file. */
export function useOwnComment(context: Context, declaration: DeclarationReflection): void {
  const symbol = context.getSymbolFromReflection(declaration)
  if (symbol === undefined || !declaration.parent?.kindOf(ReflectionKind.Module)) return
  Object.assign(declaration, { comment: context.getComment(symbol, declaration.kind) })
}

/** Turns getters into properties, so that one table lists all that a caller can read. */
export function flattenGetters({ project }: Context): void {
  for (const member of Object.values(project.reflections).filter(each => each.isDeclaration())) {
    const { type, comment } = member.getSignature ?? {}
    if (type === undefined) continue
    Object.assign(member, {
      kind: ReflectionKind.Property,
      type,
      comment,
      getSignature: undefined,
      setSignature: undefined,
    })
  }
}
