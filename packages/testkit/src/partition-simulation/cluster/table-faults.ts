/** What happens to the tables of an index by key, which are never synced and may be deleted at any time. */
import type { KeyStore } from '@millrace/topics/partitions'
import type { World } from './world.ts'

/** Deletes all tables of a Raft group, or deletes, cuts or changes one of them. */
export async function damageTables(world: World, store: KeyStore, group: number): Promise<void> {
  const { random } = world
  const tables = [...(await store.list(group))]
  if (tables.length === 0) return
  const [name, size] = random.pick(tables)
  const damage = random.pick(['all deleted', 'deleted', 'deleted', 'cut', 'changed', 'changed'] as const)
  world.trace?.(`tables ${tables.map(([each]) => each).join(' ')}: ${damage === 'all deleted' ? '' : name} ${damage}`)
  world.count('damaged tables')
  if (damage === 'all deleted') return store.drop(group)
  if (damage === 'deleted' || size === 0) return store.remove(group, name)
  const bytes = Uint8Array.from(await store.read(group, name, 0, damage === 'cut' ? random.int(size) : size))
  if (damage === 'changed') bytes[random.int(size)]! ^= 1 << random.int(8)
  await store.write(group, name, only(bytes))
}

async function* only(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes
}
