/** What scenarios need from the machine: mounts, loop devices and strace, or the reason why they are not available. */
import { spawnSync } from 'node:child_process'
import { mkdtemp, rm, rmdir, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** Runs a program. @returns null if it succeeds, else its error message */
export function problemOf(program: string, args: readonly string[]): string | null {
  const { problem } = run(program, args)
  return problem
}

function run(program: string, args: readonly string[]): { readonly problem: string | null; readonly stdout: string } {
  const { status, error, stderr, stdout } = spawnSync(program, args, { encoding: 'utf8' })
  if (error !== undefined) return { problem: error.message, stdout: '' }
  if (status === 0) return { problem: null, stdout }
  return { problem: `${program}: ${stderr.trim().split('\n')[0] || `exit code ${status}`}`, stdout }
}

/** A mounted file system, unmounted and removed at the end. */
export class MountedFolder implements AsyncDisposable {
  readonly path: string
  readonly #root: string

  private constructor(root: string) {
    this.#root = root
    this.path = join(root, 'mounted')
  }

  /** Mounts a file system in memory. @returns the reason if that is not possible */
  static async tmpfs(bytes: number): Promise<MountedFolder | string> {
    const folder = await MountedFolder.#make()
    return folder.#orProblem(problemOf('mount', ['-t', 'tmpfs', '-o', `size=${bytes}`, 'tmpfs', folder.path]))
  }

  /** Mounts an ext4 with a journal on a loop device. @returns the reason if that is not possible */
  static async ext4(bytes: number): Promise<MountedFolder | string> {
    const folder = await MountedFolder.#make()
    const image = folder.#image
    await writeFile(image, '')
    await truncate(image, bytes)
    return folder.#orProblem(problemOf('mkfs.ext4', ['-qF', image]) ?? folder.mount())
  }

  static async #make(): Promise<MountedFolder> {
    const folder = new MountedFolder(await mkdtemp(join(tmpdir(), 'millrace-chaos-')))
    const problem = problemOf('mkdir', [folder.path])
    if (problem !== null) throw new Error(problem)
    return folder
  }

  get #image(): string {
    return join(this.#root, 'image')
  }

  mount(): string | null {
    return problemOf('mount', ['-o', 'loop', this.#image, this.path])
  }

  unmount(): string | null {
    return problemOf('umount', [this.path])
  }

  /**
   * Simulates a power loss: no more writes reach the device, and data that is only in memory is lost.
   *
   * @returns the time just before, on the clock of `process.hrtime`, in ns. The processes keep running, unlike in a
   * real power   loss, and ext4 may report an fdatasync that was in progress as successful although nothing was written
   * (a plain loop of   write and fdatasync shows that about once in 40 times). So only acknowledgements from before
   * this time count.
   * @throws Error if the file system cannot be shut down
   */
  losePower(): number {
    const shutdown = `import fcntl, os, struct, time
folder = os.open(${JSON.stringify(this.path)}, os.O_RDONLY)
print(time.clock_gettime_ns(time.CLOCK_MONOTONIC))
fcntl.ioctl(folder, 0x8004587d, struct.pack('I', 2))`
    const { problem, stdout } = run('python3', ['-c', shutdown])
    if (problem !== null) throw new Error(problem)
    return Number(stdout)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.unmount()
    // `rmdir` fails if the file system is still mounted, so that its content is not removed.
    await rmdir(this.path)
    await rm(this.#root, { recursive: true })
  }

  async #orProblem(problem: string | null): Promise<MountedFolder | string> {
    if (problem === null) return this
    await this[Symbol.asyncDispose]()
    return problem
  }
}

/** The reason why strace cannot inject errors on this machine, or null if it can. */
export function straceProblem(): string | null {
  return problemOf('strace', ['-f', '-qq', '-o', '/dev/null', '-e', 'inject=fdatasync:error=EIO:when=1', 'true'])
}
