/**
 * Returns the form fields that the user has edited. Only these are sent, so that concurrent changes to others survive.
 */
export function editedNames<T extends object>(opened: T, now: T): readonly (keyof T)[] {
  return (Object.keys(now) as (keyof T)[]).filter(name => now[name] !== opened[name])
}
