/**
 * What a user has edited in a form. Only that is sent: everything else may have been changed by others since the form was
 * opened.
 */
export function editedNames<T extends object>(opened: T, now: T): readonly (keyof T)[] {
  return (Object.keys(now) as (keyof T)[]).filter(name => now[name] !== opened[name])
}
